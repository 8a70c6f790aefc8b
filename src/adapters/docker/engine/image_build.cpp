// The route of `docker build`. buildah runs on the master, as its user and outside any quota, so
// only the owner of a local cluster may use it.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "adapters/docker/engine/image_spool.hpp"
#include "adapters/docker/engine/images.hpp"
#include "adapters/docker/engine/routes.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/files/decompressed.hpp"
#include "agentlib/files/unpack.hpp"
#include "agentlib/limits/machine_watch.hpp"
#include "api/images/dockerfile.hpp"
#include "api/images/image_name.hpp"
#include "base/files/confined_directory.hpp"
#include "base/files/whole_file.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::docker {
namespace {

constexpr std::size_t dockerfile_size_max = 4 << 20;

// A null value leaves an argument at its default.
Result<Labels> build_map_in(const Query& query, const std::string& name) {
  const std::string text = query_text(query, name);
  const auto json = parse_json(text.empty() || text == "null" ? "{}" : text);
  const Error invalid{Errc::invalid_argument, name + " must be a JSON object of strings"};
  if (!json || !json->is_object()) return invalid;
  Labels values;
  for (const auto& [key, value] : json->items()) {
    if (value.is_null()) continue;
    if (!value.is_string()) return invalid;
    values[key] = value.get<std::string>();
  }
  return values;
}

Result<ImageBuild> image_build_of(const Query& query) {
  if (query_text(query, "version") == "2")
    return Error{Errc::unsupported, "this cluster has no BuildKit; set DOCKER_BUILDKIT=0"};
  if (!query_text(query, "remote").empty())
    return Error{Errc::unsupported, "send the context as an archive, or use `cluster build`"};
  const auto arguments = build_map_in(query, "buildargs");
  const auto labels = arguments ? build_map_in(query, "labels") : arguments;
  if (!labels) return labels.error();
  const std::string named = query_text(query, "dockerfile");
  const auto file = agentlib::plain_path(named.empty() ? "Dockerfile" : named);
  if (!file) return Error{Errc::invalid_argument, "the Dockerfile must be within the context"};
  return ImageBuild{.dockerfile = *file,
                    .target = query_text(query, "target"),
                    .arguments = *arguments,
                    .labels = *labels,
                    .platform = query_text(query, "platform"),
                    .no_cache = query_flag(query, "nocache"),
                    .pull = query_flag(query, "pull")};
}

Result<void> check_build_tags(const Request& request) {
  for (const std::string& tag : query_values(request, "t")) {
    if (tag.empty()) continue;
    const auto name = agentlib::parse_image_name("docker://" + tag, "docker.io");
    if (!name) return name.error();
    if (!name->digest.empty())
      return Error{Errc::invalid_argument, "build tag cannot contain a digest"};
  }
  return {};
}

Result<void> unpack_build_context(Request& request, const std::string& directory) {
  const auto plain = agentlib::Decompressed::open(streamed_body(request), request.stop);
  if (!plain) return plain.error();
  agentlib::TarReader archive(
      [&](char* to, std::size_t size) { return (*plain)->read(to, size, request.stop); });
  // The build copies these files twice, and the master's log may be on the same disk.
  const auto space = agentlib::read_disk_space(directory);
  const auto unpacked = agentlib::unpack(
      archive, directory,
      {.bytes_max = space ? space->free_bytes / 4 : UINT64_MAX, .keeps_special_bits = true});
  const auto done = unpacked ? (*plain)->finish(request.stop) : unpacked.error();
  if (done) return {};
  return Error{Errc::invalid_argument, "cannot unpack the build context: " + done.error().context};
}

// Reports a failed RUN step in Docker's words.
std::string build_error_text(const std::string& why) {
  constexpr std::string_view step = "building at STEP \"RUN ";
  constexpr std::string_view status = ": exit status ";
  const std::size_t first = why.find(step);
  const std::size_t end = why.rfind("\": ");
  const std::size_t code = why.rfind(status);
  if (first == why.npos || code == why.npos || end > code || end < first + step.size()) return why;
  return "The command '/bin/sh -c " + why.substr(0, end).substr(first + step.size()) +
         "' returned a non-zero code: " + why.substr(code + status.size());
}

class DockerBuild {
 public:
  explicit DockerBuild(Request& request) : request_(request) {}
  DockerBuild(const DockerBuild&) = delete;
  DockerBuild& operator=(const DockerBuild&) = delete;
  ~DockerBuild() {
    if (context_) agentlib::remove_tree(context_->directory);  // It may have read-only folders.
  }

  Result<void> receive() {
    if (const auto local = request_.exchange.require_local_admin(); !local) {
      return Error{local.error().code,
                   "only the owner of a local cluster can build images through Docker's API (" +
                       local.error().context +
                       "); use `cluster deploy compose.yaml` or `cluster build`, or build "
                       "elsewhere and use `docker load` or a registry"};
    }
    if (auto allowed = request_.exchange.require(Right::run); !allowed) return allowed;
    if (auto valid = check_build_tags(request_); !valid) return valid;
    auto build = image_build_of(request_.query);
    if (!build) return build.error();
    auto context = transfers::new_image_layout();
    if (!context) return context.error();
    context_ = *std::move(context);
    build_ = *std::move(build);
    build_.context = context_->directory;
    if (auto unpacked = unpack_build_context(request_, build_.context); !unpacked) return unpacked;
    build_.dockerfile_text =
        agentlib::read_file(build_.context + "/" + build_.dockerfile, dockerfile_size_max)
            .value_or("");
    if (!build_.dockerfile_text.empty()) return {};
    return Error{Errc::invalid_argument,
                 "Cannot locate specified Dockerfile: " + build_.dockerfile};
  }

  void respond() {
    request_.exchange.begin_stream({.content_type = "application/json"});
    for (const char* name :
         {"networkmode", "extrahosts", "squash", "memory", "cpuquota", "shmsize"}) {
      const std::string value = lower_case(query_text(request_.query, name));
      if (!value.empty() && !has_word("0 false default", value))
        tell("[Warning] " + std::string(name) + " has no effect on this cluster's builds\n");
    }
    if (const auto built = run(); !built) {
      const std::string why = build_error_text(built.error().context);
      send({{"error", why}, {"errorDetail", {{"message", why}}}});
    }
  }

 private:
  Result<void> run() {
    if (auto added = add_base_images(); !added) return added;
    auto layout = transfers::run_buildah(
        build_, {.on_output = [&](const std::string& line) { tell_output(line); }},
        [&] { return request_.stop.stop_requested(); });
    if (!layout) return layout.error();
    auto record = ImageSpool::store_built(request_, *std::move(layout));
    if (record) record = store_image(request_, *record, untagged_name(*record), "create");
    if (!record) return record.error();
    const std::string id = text_in(*record, "digest");
    std::vector<std::string> tags = query_values(request_, "t");
    std::erase(tags, "");
    for (std::string& tag : tags) {
      tag = familiar_image_name(tag);
      if (auto named = store_image(request_, *record, tag, "tag"); !named) return named.error();
    }
    send(is_quiet_ ? Json{{"stream", id + "\n"}} : Json{{"aux", {{"ID", id}}}});
    tell("Successfully built " + id.substr(id.find(':') + 1, 12) + "\n");
    for (const std::string& tag : tags) tell("Successfully tagged " + tag + "\n");
    return {};
  }

  // A name means the project's image, and not what a registry has under that name.
  Result<void> add_base_images() {
    auto uses =
        agentlib::images_in_dockerfile(build_.dockerfile_text, build_.arguments, build_.target);
    std::ranges::reverse(uses);
    for (const agentlib::DockerfileImage& use : uses) {
      const auto source = sources_.contains(use.name) ? sources_.at(use.name) : source_of(use.name);
      if (!source) return source.error();
      sources_[use.name] = *source;
      if (*source != use.name) build_.dockerfile_text.replace(use.offset, use.size, *source);
    }
    return {};
  }

  Result<std::string> source_of(const std::string& name) {
    const auto image = find_image(request_, name);
    if (!image && image.error().code == Errc::not_found) return name;
    if (!image) return image.error();
    const auto pulled = texts_in(image_summary(std::vector<Json>(1, *image)), "RepoDigests");
    if (pulled.empty()) return export_base_image(*image);
    return build_.pull ? name : pulled.front();
  }

  Result<std::string> export_base_image(const Json& image) {
    ImageSpool parts;
    const auto flat = flatten_image(request_, parts, image);
    if (!flat) return flat.error();
    const auto archive =
        bases_.add([&](const ArchiveSink& sink) { return parts.write_archive({*flat}, sink); });
    if (!archive) return archive.error();
    return "docker-archive:" + bases_.path_of(*archive);
  }

  // Clients look for the steps in the words of Docker's builder.
  void tell_output(std::string line) {
    for (const auto& [name, source] : sources_) {
      if (const std::size_t at = line.find(source); at != line.npos)
        line.replace(at, source.size(), name);
    }
    const std::size_t colon = line.find(": ");
    if (!line.starts_with("STEP ") || colon == line.npos) return tell(line + "\n");
    tell("Step" + line.substr(4, colon - 4) + " " + line.substr(colon));
    tell("\n");
  }

  void tell(const std::string& text) {
    if (!is_quiet_) send({{"stream", text}});
  }
  void send(const Json& message) { request_.exchange.write(printed(message) + "\r\n"); }

  Request& request_;
  const bool is_quiet_ = query_flag(request_.query, "q");
  std::unique_ptr<transfers::ImageLayout> context_;
  ImageSpool bases_;
  ImageBuild build_;
  Labels sources_;  // buildah gets these in place of the names of base images.
};

}  // namespace

Result<Reply> post_build(Request& request) {
  DockerBuild build(request);
  if (const auto received = build.receive(); !received) {
    discard_body(request);
    return received.error();
  }
  build.respond();
  return streamed_reply();
}

}  // namespace cluster::docker
