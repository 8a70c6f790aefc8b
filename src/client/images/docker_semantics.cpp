#include "client/images/docker_semantics.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "api/images/dockerfile.hpp"
#include "base/bytes/sha256.hpp"
#include "base/text/lower_case.hpp"
#include "client/images/build_context.hpp"

namespace cluster::transfers {
namespace {

using agentlib::DockerfileStage;
using agentlib::DockerfileStep;

constexpr std::string_view mount_option = "--mount=";
constexpr std::string_view from_option = "--from=";

std::string without_quotes(std::string_view word) {
  std::string text(word);
  std::erase_if(text, [](char c) { return c == '"' || c == '\''; });
  return text;
}

struct BindMount {
  std::string from{};
  std::string source{};
  bool is_writable = false;
  std::string other_fields{};  // All but `from`, each after a comma.
};

std::optional<BindMount> parse_bind_mount(std::string_view word) {
  if (!word.starts_with(mount_option)) return std::nullopt;
  BindMount mount;
  for (word.remove_prefix(mount_option.size()); !word.empty();) {
    const std::string_view written = word.substr(0, word.find(','));
    word.remove_prefix(std::min(written.size() + 1, word.size()));
    const std::string field = without_quotes(written);
    const std::string name = lower_case(field.substr(0, field.find('=')));
    const std::string value = field.substr(std::min(name.size() + 1, field.size()));
    if (name == "type" && value != "bind") return std::nullopt;
    if (name == "source" || name == "src") mount.source = value;
    mount.is_writable |= name == "rw" || name == "readwrite" || value == "false";
    if (name == "from") {
      mount.from = value;
    } else {
      mount.other_fields += "," + field;
    }
  }
  return mount;
}

// Returns the sources of COPY or ADD. In the form of JSON, a name with spaces may match anything.
std::vector<std::string> sources_of_copy(const DockerfileStep& step) {
  std::vector<std::string> sources;
  const bool is_json = !step.arguments.empty() && step.arguments.front().starts_with('[') &&
                       step.arguments.back().ends_with(']');
  if (!is_json) {
    for (const std::string_view word : step.arguments) sources.push_back(without_quotes(word));
  } else {
    std::string line;
    for (const std::string_view word : step.arguments) line += std::string(word) + "*";
    for (std::size_t at = line.find('"'); at != line.npos;) {
      const std::size_t end = line.find('"', at + 1);
      sources.push_back(line.substr(at + 1, end - at - 1));
      at = end == line.npos ? end : line.find('"', end + 1);
    }
  }
  if (!sources.empty()) sources.pop_back();
  return sources;
}

std::optional<std::string_view> find_option(const DockerfileStep& step, std::string_view start) {
  for (const std::string_view word : step.options) {
    if (word.starts_with(start)) return word;
  }
  return std::nullopt;
}

class DockerfileRewriter {
 public:
  DockerfileRewriter(const ImageBuild& build, const std::string& scratch,
                     const BuildForId& build_id)
      : build_(build),
        text_(build.dockerfile_text),
        scratch_(scratch),
        build_id_(build_id),
        stages_(agentlib::stages_in_dockerfile(text_, build.arguments)),
        result_(build) {
    result_.dockerfile_text.clear();
  }

  Result<ImageBuild> run() {
    const std::set<std::size_t> needed = needed_stages();
    for (std::size_t stage = 0; stage < stages_.size(); ++stage) {
      keep_text(stages_[stage].offset);
      stage_offsets_.push_back(result_.dockerfile_text.size());
      if (!needed.contains(stage)) continue;
      for (const DockerfileStep& step : stages_[stage].steps) {
        const bool is_copy = step.command == "copy" || step.command == "add";
        const Result<void> done = step.command == "run" ? rewrite_run(step, stage)
                                  : is_copy             ? rewrite_copy(step)
                                                        : Result<void>();
        if (!done) return done.error();
      }
    }
    keep_text(text_.size());
    return std::move(result_);
  }

 private:
  struct Copy {
    std::string context;
    std::string digest;
  };

  // A name means only a stage that comes `before` the one which uses it.
  std::optional<std::size_t> find_stage(const std::string& name, std::size_t before) const {
    if (name.empty() || build_.contexts.contains(name)) return std::nullopt;
    for (std::size_t stage = before; stage-- > 0;) {
      if (stages_[stage].name == lower_case(name) || std::to_string(stage) == name) return stage;
    }
    return std::nullopt;
  }

  // The others are not built, and may lack their files.
  std::set<std::size_t> needed_stages() const {
    std::set<std::size_t> needed{
        find_stage(build_.target, stages_.size()).value_or(stages_.size() - 1)};
    for (std::size_t stage = stages_.size(); stage-- > 0;) {
      if (!needed.contains(stage)) continue;
      for (const std::string& name : stages_[stage].inputs) {
        if (const auto other = find_stage(name, stage)) needed.insert(*other);
      }
    }
    return needed;
  }

  // Returns nothing if `from` names an image or a stage.
  std::optional<BuildContext> find_context(const std::string& from) const {
    if (from.empty()) return BuildContext(build_.context, own_ignore_file(build_));
    const auto named = build_.contexts.find(from);
    std::error_code ignored;
    if (named == build_.contexts.end() || !std::filesystem::is_directory(named->second, ignored))
      return std::nullopt;
    return BuildContext(named->second);
  }

  Result<void> rewrite_run(const DockerfileStep& step, std::size_t stage) {
    std::string inputs;
    std::vector<std::pair<std::string_view, std::string>> replacements;
    for (const std::string_view word : step.options) {
      const auto mount = parse_bind_mount(word);
      if (!mount) continue;
      inputs += word;
      const std::string from = step.expand(mount->from);
      if (const auto context = find_context(from)) {
        const auto copy = copy_for_mount(*context, from, *mount);
        if (!copy) return copy.error();
        inputs += copy->digest;
        replacements.emplace_back(
            word, std::string(mount_option) + "from=" + copy->context + mount->other_fields);
      } else if (!build_.no_cache) {
        const auto id = id_of_image(from, stage);
        if (!id) return id.error();
        inputs += *id;
      }
    }
    if (inputs.empty()) return {};
    // The arguments of a stage are part of the cache key of its RUN steps.
    keep_text(step.offset);
    result_.dockerfile_text += "ARG CLUSTER_MOUNTS_" + std::to_string(++mounting_steps_) + "=" +
                               sha256_hex(inputs).substr(0, 32) + "\n";
    for (const auto& [word, replacement] : replacements) replace(word, replacement);
    return {};
  }

  // buildah keeps set-id bits if it copies from a named context.
  Result<void> rewrite_copy(const DockerfileStep& step) {
    const auto from = find_option(step, from_option);
    const auto context = find_context(from ? step.expand(from->substr(from_option.size())) : "");
    const std::vector<std::string> sources = sources_of_copy(step);
    if (!context || sources.empty() ||
        (from ? !context->has_ignore_file() : find_option(step, "--chmod=").has_value()))
      return {};
    const auto entries = context->list(sources);
    if (!entries) return entries.error();
    const bool is_add = step.command == "add";
    const auto special = std::ranges::find_if(*entries, [&](const BuildContext::Entry& one) {
      return (one.mode & (S_ISUID | S_ISGID)) != 0 && !(is_add && S_ISDIR(one.mode));
    });
    if (!from && special == entries->end()) return {};
    if (is_add) {
      return Error{Errc::unsupported, "buildah's ADD would drop the set-id bits of " +
                                          special->path + "; use COPY, or --chmod"};
    }
    const auto copy = add_context(*context, *entries);
    if (!copy) return copy.error();
    const std::string option = std::string(from_option) + copy->context;
    if (from) {
      replace(*from, option);
    } else {
      keep_text(step.offset + step.command.size());
      result_.dockerfile_text += " " + option;
    }
    return {};
  }

  // The writes of a step to its mount are discarded, so no other step may see that copy.
  Result<Copy> copy_for_mount(const BuildContext& context, const std::string& from,
                              const BindMount& mount) {
    const auto known = shared_copies_.find({from, mount.source});
    if (known != shared_copies_.end() && !mount.is_writable) return known->second;
    // A mount's source has no wildcards.
    const bool is_plain = mount.source.find_first_of("[\\") == mount.source.npos;
    const auto entries = context.list({is_plain ? mount.source : ""});
    if (!entries) return entries.error();
    auto copy = add_context(context, *entries);
    if (copy && !mount.is_writable) shared_copies_.emplace(std::pair(from, mount.source), *copy);
    return copy;
  }

  Result<Copy> add_context(const BuildContext& context,
                           const std::vector<BuildContext::Entry>& entries) {
    const std::string name = "cluster-context-" + std::to_string(result_.contexts.size());
    const auto digest = context.copy(entries, scratch_ + "/" + name);
    if (!digest) return digest.error();
    result_.contexts[name] = scratch_ + "/" + name;
    return Copy{name, *digest};
  }

  // The whole build then finds these steps in the cache.
  Result<std::string> id_of_image(const std::string& from, std::size_t user) {
    ImageBuild part = result_;
    part.target.clear();
    part.labels.clear();
    const auto stage = find_stage(from, user);
    part.dockerfile_text.resize(stage_offsets_[stage ? *stage + 1 : 0]);
    if (!stage) part.dockerfile_text += "FROM " + from + "\n";
    return ids_.contains(part.dockerfile_text)
               ? ids_.at(part.dockerfile_text)
               : ids_.emplace(part.dockerfile_text, build_id_(part)).first->second;
  }

  void keep_text(std::size_t end) {
    result_.dockerfile_text += text_.substr(done_, end - done_);
    done_ = end;
  }

  void replace(std::string_view word, const std::string& replacement) {
    keep_text(static_cast<std::size_t>(word.data() - text_.data()));
    result_.dockerfile_text += replacement;
    done_ += word.size();
  }

  const ImageBuild& build_;
  const std::string_view text_;
  const std::string& scratch_;
  const BuildForId& build_id_;
  const std::vector<DockerfileStage> stages_;
  ImageBuild result_;
  std::size_t done_ = 0;                    // The result has the text up to here.
  std::vector<std::size_t> stage_offsets_;  // They refer to the result.
  std::size_t mounting_steps_ = 0;
  std::map<std::pair<std::string, std::string>, Copy> shared_copies_;
  std::map<std::string, Result<std::string>> ids_;  // By Dockerfile.
};

}  // namespace

Result<ImageBuild> with_docker_semantics(const ImageBuild& build, const std::string& scratch,
                                         const BuildForId& build_id) {
  return DockerfileRewriter(build, scratch, build_id).run();
}

std::string own_ignore_file(const ImageBuild& build) {
  for (const char* ending : {".dockerignore", ".containerignore"}) {
    std::error_code ignored;
    const auto file = std::filesystem::path(build.context) / (build.dockerfile + ending);
    if (!build.dockerfile.empty() && std::filesystem::exists(file, ignored)) return file.string();
  }
  return {};
}

bool is_unprepared_mount(std::string_view line, bool is_rewritten) {
  if (line.starts_with('[')) line.remove_prefix(std::min(line.find(' '), line.size() - 1) + 1);
  if (!line.starts_with("STEP ") || line.find(": ") == line.npos) return false;
  const std::string text = "FROM scratch\n" + std::string(line.substr(line.find(": ") + 2));
  const auto stages = agentlib::stages_in_dockerfile(text, {});
  return std::ranges::any_of(stages.front().steps, [&](const DockerfileStep& step) {
    return step.command == "run" && std::ranges::any_of(step.options, [&](std::string_view word) {
             const auto mount = parse_bind_mount(word);
             return mount && (!is_rewritten || mount->from.empty());
           });
  });
}

}  // namespace cluster::transfers
