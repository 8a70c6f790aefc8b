#include "client/images/buildah.hpp"

#include <linux/capability.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <utility>
#include <vector>

#include "api/images/image_codec.hpp"
#include "api/images/image_layout.hpp"
#include "api/model/image_pins.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/own_tree.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"
#include "client/images/docker_semantics.hpp"

namespace cluster::transfers {
namespace {

std::string variable_or(const char* name, const std::string& otherwise) {
  const char* value = std::getenv(name);
  return value == nullptr || *value == '\0' ? otherwise : value;
}

bool is_remote_context(const std::string& location) {
  return location.starts_with("https://") || location.starts_with("http://") ||
         location.starts_with("git://");
}

Result<void> check_build_context(const std::string& context) {
  std::error_code ignored;
  if (is_remote_context(context) || std::filesystem::is_directory(context, ignored)) return {};
  return Error{Errc::not_found, "the build context \"" + context + "\" is no directory"};
}

// Dockerfiles expect `FROM node` to mean Docker Hub, but Debian configures no default registry.
// Returns the user's configuration with that default; empty if it needs none.
std::string registries_with_default() {
  const std::string own = variable_or("HOME", "") + "/.config/containers/registries.conf";
  const std::string path =
      variable_or("CONTAINERS_REGISTRIES_CONF",
                  ::access(own.c_str(), F_OK) == 0 ? own : "/etc/containers/registries.conf");
  const std::string text = "\n" + agentlib::read_file(path).value_or("");
  for (const char* setting : {"\nunqualified-search-registries", "\n[registries."}) {
    if (text.find(setting) != std::string::npos) return {};
  }
  return "unqualified-search-registries = [\"docker.io\"]" + text;
}

// For root, buildah 1.39 raises two rlimits in each RUN step, which fails without CAP_SYS_RESOURCE,
// as in most containers. Returns `--ulimit` values within the caller's hard limits.
std::vector<std::string> limits_that_cannot_rise() {
  std::vector<std::string> limits;
  if (::geteuid() != 0 || ::prctl(PR_CAPBSET_READ, CAP_SYS_RESOURCE) != 0) return limits;
  constexpr rlim_t wanted_by_buildah = 1 << 20;
  const auto keep = [&](const std::string& name, auto resource, rlim_t most) {
    if (rlimit own{}; ::getrlimit(resource, &own) == 0 && own.rlim_max < wanted_by_buildah)
      limits.push_back(name + "=" + std::to_string(std::min(own.rlim_max, most)));
  };
  keep("nofile", RLIMIT_NOFILE, RLIM_INFINITY);
  // buildah 1.28 first lowers its own limit to pid_max, and could not return to a higher one.
  const auto pid_max = agentlib::read_file("/proc/sys/kernel/pid_max");
  keep("nproc", RLIMIT_NPROC,
       pid_max ? std::strtoull(pid_max->c_str(), nullptr, 10) : RLIM_INFINITY);
  return limits;
}

class Buildah {
 public:
  Buildah(const ImageBuild& build, const ImageBuildOptions& options,
          const std::function<bool()>& is_cancelled, ImageLayout& layout)
      : build_(build), options_(options), is_cancelled_(is_cancelled), layout_(layout) {}

  Result<void> run() {
    const auto prepared = prepare();
    if (!prepared) return prepared.error();
    const auto id = build_for_id(*prepared);
    if (!id) return id.error();
    layout_.local_id = *id;
    const std::string& directory = layout_.directory;
    auto pushed = call({"push", "--quiet", "--format=oci", "--digestfile=" + directory + "/digest",
                        layout_.local_id, "oci:" + directory + ":built"});
    if (!pushed) return pushed;
    layout_.digest = agentlib::read_file(directory + "/digest").value_or("");
    if (!is_digest(layout_.digest)) return Error{Errc::failed, "buildah has reported no digest"};
    if (auto kept = keep_health_check(layout_.local_id); !kept) return kept;
    const auto size = size_of_image(directory, layout_.digest);
    if (!size) return size.error();
    layout_.bytes = *size;
    return {};
  }

 private:
  Result<ImageBuild> prepare() {
    auto read = with_dockerfile_text(build_);
    if (!read || is_remote_context(read->context) || read->dockerfile_text.empty()) return read;
    is_rewritten_ = true;
    auto changed = with_docker_semantics(
        *read, layout_.directory, [this](const ImageBuild& part) { return build_for_id(part); });
    return changed && *changed == *read ? build_ : changed;
  }

  Result<std::string> build_for_id(const ImageBuild& build) {
    const auto arguments = build_arguments(build);
    if (!arguments) return arguments.error();
    if (auto built = call(*arguments); !built) return built.error();
    const std::string id = agentlib::read_file(layout_.directory + "/id").value_or("");
    return id.substr(id.find(':') + 1);
  }

  Result<std::vector<std::string>> build_arguments(const ImageBuild& build) {
    std::error_code ignored;
    const bool is_remote = is_remote_context(build.context);
    const std::filesystem::path context =
        is_remote ? "" : std::filesystem::absolute(build.context, ignored);
    // The cache of --layers makes an unchanged context yield the same digest. Only Docker's format
    // supports SHELL and ONBUILD.
    std::vector<std::string> all{"build", "--layers", "--force-rm", "--format=docker",
                                 "--iidfile=" + layout_.directory + "/id"};
    const auto add = [&](const std::string& option, const std::string& value) {
      if (!value.empty()) all.push_back("--" + option + "=" + value);
    };
    using Texts = std::map<std::string, std::string>;
    for (const auto& [option, text] :
         Texts{{"file", build.dockerfile_text}, {"registries-conf", registries_with_default()}}) {
      if (text.empty()) continue;
      if (const int code = agentlib::write_file(layout_.directory, option, text, {}))
        return agentlib::system_error("write to " + layout_.directory, code);
      add(option, layout_.directory + "/" + option);
    }
    if (build.dockerfile_text.empty() && !build.dockerfile.empty())
      add("file", (context / build.dockerfile).string());
    // A text that replaces a Dockerfile keeps the ignore file beside it.
    if (!is_remote && !build.dockerfile_text.empty()) add("ignorefile", own_ignore_file(build));
    add("target", build.target);
    add("platform", build.platform);
    for (const auto& [name, value] : build.arguments) add("build-arg", name + "=" + value);
    for (const auto& [name, value] : build.labels) add("label", name + "=" + value);
    for (const auto& [name, value] : build.contexts) add("build-context", name + "=" + value);
    for (const auto& [id, file] : build.secrets) add("secret", "id=" + id + ",src=" + file);
    const auto limits = without_configured(limits_that_cannot_rise());
    if (!limits) return limits.error();
    for (const std::string& limit : *limits) add("ulimit", limit);
    if (build.no_cache) all.emplace_back("--no-cache");
    if (build.pull) all.emplace_back("--pull=always");
    if (variable_or("BUILDAH_ISOLATION", "").empty() && !agentlib::has_program("crun") &&
        !agentlib::has_program("runc")) {
      take_line("neither crun nor runc is installed, so RUN steps are isolated only by chroot");
      add("isolation", "chroot");
    }
    all.push_back(is_remote ? build.context : context.string());
    return all;
  }

  // `--ulimit` would override `default_ulimits` of containers.conf. That setting may come from
  // several files, and only the help shows the result: "ulimit options (default [nofile=1:2])".
  Result<std::vector<std::string>> without_configured(std::vector<std::string> limits) {
    if (limits.empty()) return limits;
    const std::string file = layout_.directory + "/help";
    if (auto shown = call({"build", "--help"}, file); !shown) return shown.error();
    std::string line = agentlib::read_file(file).value_or("");
    line.erase(0, line.find("--ulimit"));
    line.resize(std::min(line.find('\n'), line.size()));
    std::erase_if(limits, [&](const std::string& limit) {
      return line.find(limit.substr(0, limit.find('=') + 1)) != std::string::npos;
    });
    return limits;
  }

  // The conversion to OCI drops a HEALTHCHECK, so such an image gets its configuration back.
  Result<void> keep_health_check(const std::string& id) {
    const std::string& directory = layout_.directory;
    if (auto read =
            call({"inspect", "--type=image", "--format={{.Config}}", id}, directory + "/config");
        !read)
      return read;
    std::string blob = agentlib::read_file(directory + "/config").value_or("");
    const auto config = agentlib::decode_image_config(blob);
    if (!config) return config.error();
    if (config->health_check.test.empty()) return {};
    for (const std::string& parent :
         {agentlib::path_of_blob(directory, layout_.digest), directory + "/index.json"}) {
      const std::string sum = sha256_hex(blob);
      if (const int code = agentlib::write_file(directory + "/blobs/sha256", sum, blob, {}))
        return agentlib::system_error("write to " + directory, code);
      layout_.digest = "sha256:" + sum;
      auto changed = agentlib::with_descriptor(agentlib::read_file(parent).value_or(""),
                                               layout_.digest, blob.size());
      if (!changed) return changed.error();
      blob = *std::move(changed);
    }
    const int code = agentlib::write_file(directory, "index.json", blob, {});
    return code == 0 ? Result<void>() : agentlib::system_error("write to " + directory, code);
  }

  // With an `output` file, the standard output goes there instead of to the user.
  Result<void> call(const std::vector<std::string>& arguments, const std::string& output = {}) {
    // The shell only joins the two output streams.
    agentlib::SubprocessOptions command{.arguments = {"/bin/sh", "-c", "exec \"$0\" \"$@\" 2>&1",
                                                      agentlib::find_program("buildah")},
                                        .environment = {}};
    command.arguments.insert(command.arguments.end(), arguments.begin(), arguments.end());
    for (char** entry = environ; *entry != nullptr; ++entry) {
      const std::string variable = *entry;
      const std::size_t equals = variable.find('=');
      command.environment[variable.substr(0, equals)] = variable.substr(equals + 1);
    }
    if (!output.empty()) {
      command.arguments[2] += " >\"$CLUSTER_BUILD_OUTPUT\"";
      command.environment["CLUSTER_BUILD_OUTPUT"] = output;
    }
    const auto process = agentlib::Subprocess::start(command);
    if (!process) return process.error();
    const bool is_complete = read_output((*process)->output());
    if (has_unprepared_mount_) {
      return Error{
          Errc::unsupported,
          "buildah may give a RUN step with a bind mount outdated or ignored files if it "
          "comes from ONBUILD or a URL; build a local directory whose Dockerfile has the step"};
    }
    if (!is_complete) return Error{Errc::cancelled, "the build was cancelled"};
    if ((*process)->finish()) return {};
    std::string text = "buildah has failed:";
    for (const std::string& line : last_lines_) text += "\n  " + line;
    return Error{Errc::failed, std::move(text)};
  }

  // Returns false if the build was cancelled.
  bool read_output(int output) {
    constexpr int poll_milliseconds = 100;
    std::array<char, 4096> buffer{};
    for (std::string line; !is_cancelled_();) {
      pollfd readable{.fd = output, .events = POLLIN, .revents = 0};
      if (::poll(&readable, 1, poll_milliseconds) <= 0) continue;
      const ssize_t count = ::read(output, buffer.data(), buffer.size());
      if (count <= 0) {
        take_line(line);
        return true;
      }
      for (const char c : std::string_view(buffer.data(), static_cast<std::size_t>(count))) {
        if (c != '\n') line += c;
        if (c == '\n' || line.size() == buffer.size()) take_line(std::exchange(line, {}));
      }
    }
    return false;
  }

  void take_line(const std::string& line) {
    constexpr std::size_t unseen_lines_max = 20;
    if (line.empty()) return;
    has_unprepared_mount_ |= is_unprepared_mount(line, is_rewritten_);
    if (options_.on_output) options_.on_output(line);
    last_lines_.push_back(line);
    if (last_lines_.size() > (options_.on_output ? 1 : unseen_lines_max)) last_lines_.pop_front();
  }

  const ImageBuild& build_;
  const ImageBuildOptions& options_;
  const std::function<bool()>& is_cancelled_;
  ImageLayout& layout_;
  std::deque<std::string> last_lines_;
  bool is_rewritten_ = false;
  bool has_unprepared_mount_ = false;
};

}  // namespace

ImageLayout::~ImageLayout() {
  if (!directory.empty()) agentlib::remove_own_tree(directory);
}

Result<std::unique_ptr<ImageLayout>> new_image_layout() {
  std::string directory = variable_or("TMPDIR", "/var/tmp") + "/cluster-build-XXXXXX";
  if (::mkdtemp(directory.data()) == nullptr)
    return agentlib::system_error("create " + directory, errno);
  auto layout = std::make_unique<ImageLayout>();
  layout->directory = std::move(directory);
  return layout;
}

Result<std::uint64_t> size_of_blob(const std::string& layout, const std::string& digest) {
  std::error_code error;
  const std::uint64_t bytes =
      std::filesystem::file_size(agentlib::path_of_blob(layout, digest), error);
  if (error) return agentlib::system_error("read the blob " + digest, error.value());
  return bytes;
}

Result<std::uint64_t> size_of_image(const std::string& layout, const std::string& digest) {
  const auto blobs = agentlib::blobs_of_image(layout, digest);
  if (!blobs) return blobs.error();
  std::uint64_t bytes = 0;
  for (const std::string& blob : *blobs) {
    const auto size = size_of_blob(layout, blob);
    if (!size) return size.error();
    bytes += *size;
  }
  return bytes;
}

Result<ImageBuild> with_dockerfile_text(ImageBuild build) {
  if (auto found = check_build_context(build.context); !found) return found.error();
  if (!build.dockerfile_text.empty() || is_remote_context(build.context) ||
      is_remote_context(build.dockerfile))
    return build;
  const std::filesystem::path context = build.context;
  std::error_code ignored;
  if (build.dockerfile.empty()) {
    build.dockerfile = std::filesystem::exists(context / "Containerfile", ignored) ? "Containerfile"
                                                                                   : "Dockerfile";
  }
  const auto file = context / build.dockerfile;
  auto text = agentlib::read_file(std::filesystem::canonical(file, ignored).string());
  if (!text) return Error{Errc::not_found, "cannot read " + file.string()};
  build.dockerfile_text = *std::move(text);
  return build;
}

Result<std::unique_ptr<ImageLayout>> run_buildah(const ImageBuild& build,
                                                 const ImageBuildOptions& options,
                                                 const std::function<bool()>& is_cancelled) {
  if (!agentlib::has_program("buildah"))
    return Error{Errc::unsupported, "buildah is not installed on this machine (package buildah)"};
  auto layout = new_image_layout();
  if (!layout) return layout;
  if (auto built = Buildah(build, options, is_cancelled, **layout).run(); !built)
    return std::move(built).error();
  return layout;
}

}  // namespace cluster::transfers
