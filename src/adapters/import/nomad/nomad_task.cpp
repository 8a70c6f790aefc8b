// A task of a group: its program, its files and what it asks for.
#include <algorithm>
#include <cctype>
#include <optional>

#include "adapters/import/nomad/nomad_parts.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_memory.hpp"
#include "base/task/task_template.hpp"
#include "base/text/json_text.hpp"

namespace cluster::importing::nomad {
namespace {

constexpr double megahertz_per_cpu = 1000;

// Paths in the sandbox: "${NOMAD_TASK_DIR}/a", "/local/a" and "./local/a" are "local/a".
std::string sandbox_path(std::string path) {
  for (const auto& [variable, folder] :
       {std::pair{"${NOMAD_TASK_DIR}", "local"}, std::pair{"${NOMAD_ALLOC_DIR}", "alloc"},
        std::pair{"${NOMAD_SECRETS_DIR}", "secrets"}}) {
    if (path.starts_with(variable)) path.replace(0, std::string_view(variable).size(), folder);
  }
  while (path.starts_with('/') || path.starts_with("./")) path.erase(0, path[0] == '/' ? 1 : 2);
  while (path.ends_with('/')) path.pop_back();
  return path;
}

std::string container_name(const std::string& text) {
  std::string name = job_name(text).substr(0, 63);
  for (char& c : name) {
    c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    if (c == '_' || c == '.') c = '-';
  }
  return name;
}

class TaskReader {
 public:
  TaskReader(Group& group, bool is_main)
      : group_(group), settings_(group.stage.settings), is_main_(is_main) {}

  void read(const Json& object, const std::string& place) {
    FieldReader<task_fields> in(object, place, group_.findings);
    name_ = in.text("name");
    driver_ = in.text("driver", "exec");
    group_.meta.merge(read_map(in, "meta"));
    has_image_ = driver_ == "docker" || driver_ == "podman" || driver_ == "containerd-driver";
    read_artifacts(in);
    read_templates(in);
    environment_ = template_variables_;
    read_config(in);
    for (auto& [name, value] : read_map(in, "env")) {
      environment_[name] = with_sandbox_paths(value_of(value, in.place_of("env")));
    }
    if (!name_.empty()) environment_.emplace("NOMAD_TASK_NAME", name_);
    if (const std::string user = in.text("user"); !user.empty()) user_ = user;
    read_end(in);
    read_resources(in);
    blocks(in, "service", [&](const Json& service, const std::string& at) {
      read_services(service, at, group_, checks_);
    });
    read_volume_mounts(in);
    read_placement(in, settings_.placement);
    in.take("restart");  // That of the group has been read.
    std::string hook;
    bool is_sidecar = false;
    blocks(in, "lifecycle", [&](const Json& lifecycle, const std::string& at) {
      FieldReader<lifecycle_fields> reader(lifecycle, at, group_.findings);
      hook = reader.text("hook");
      is_sidecar = reader.truth("sidecar", false);
      if (hook == "poststop") reader.fatal("hook", "is poststop; the task was left out");
      if (hook == "poststart" && !is_sidecar) {
        reader.refuse("hook", "is poststart; the program starts again whenever it has ended");
      }
    });
    show_folders(object);
    if (hook == "poststop") return;
    if (!is_main_) options_.container_index = settings_.containers.size();
    group_.options.push_back(std::move(options_));
    if (is_main_) return become_command();
    if (hook.empty() && !group_.is_service) {
      in.refuse("name", "names a task that ends with the first one of its group");
    }
    const bool is_init = hook == "prestart" && !is_sidecar;
    settings_.containers.push_back(
        {.name = container_name(name_),
         .kind = is_init ? ContainerKind::init : ContainerKind::sidecar,
         .image = std::move(image_),
         .command = std::move(command_),
         .environment = std::move(environment_),
         .user = std::move(user_),
         .directory = std::move(directory_),
         .checks = is_init ? std::vector<HealthCheck>() : std::move(checks_),
         .image_entrypoint = !replaces_entrypoint_});
  }

 private:
  void become_command() {
    StageSpec& stage = group_.stage;
    stage.command.argv = std::move(command_);
    stage.command.environment.merge(environment_);
    settings_.image = std::move(image_);
    settings_.image_entrypoint = !replaces_entrypoint_ || settings_.image.empty();
    settings_.user = std::move(user_);
    settings_.directory = std::move(directory_);
    for (HealthCheck& check : checks_) settings_.checks.push_back(std::move(check));
  }

  std::string value_of(std::string text, const std::string& place, bool is_script = false) {
    // Nomad also replaces the variables of templates, which a shell does by itself.
    for (const auto& [name, value] : template_variables_) {
      const std::string reference = "${" + name + "}";
      for (std::size_t at = text.find(reference);
           at != text.npos && !is_script && text.size() < template_size_max;
           at = text.find(reference, at + value.size()))
        text.replace(at, reference.size(), value);
    }
    return with_values(text, place, group_, name_, is_script);
  }

  // Programs without an image find /local in their sandbox.
  std::string with_sandbox_paths(std::string value) const {
    constexpr std::string_view separators = "=:,; \"'";
    if (has_image_) return value;
    for (const std::string_view folder : {"/local", "/alloc", "/secrets"}) {
      for (std::size_t at = value.rfind(folder); at != value.npos;
           at = at == 0 ? value.npos : value.rfind(folder, at - 1)) {
        const std::size_t end = at + folder.size();
        const bool begins = at == 0 || separators.find(value[at - 1]) != separators.npos;
        const bool ends = end == value.size() || value[end] == '/' ||
                          separators.find(value[end]) != separators.npos;
        if (begins && ends) value.insert(at, "$(CLUSTER_SANDBOX)");
      }
    }
    return value;
  }

  void add_arguments(const std::vector<std::string>& texts, const std::string& place) {
    for (const std::string& text : texts)
      command_.push_back(with_sandbox_paths(value_of(text, place, is_shell_line(command_))));
  }

  void read_config(FieldReader<task_fields>& in) {
    bool is_found = false;
    blocks(in, "config", [&](const Json& object, const std::string& place) {
      is_found = true;
      FieldReader<config_fields> config(object, place, group_.findings);
      const std::string image_place = config.place_of("image");
      image_ =
          image_name(value_of(config.text("image"), image_place), image_place, group_.findings);
      directory_ = config.text("work_dir");
      user_ = config.text("user");
      config.take("ports");  // The network has read them.
      config.take("port_map");
      config.take("network_mode");
      read_command(config);
      read_volumes(config);
      options_ = {.options = read_options(config), .place = place};
      read_limits(config);
      if (has_image_ && image_.empty()) config.refuse("image", "is missing");
    });
    const bool is_known = has_image_ || driver_ == "exec" || driver_ == "raw_exec" ||
                          driver_ == "java" || driver_ == "exec2";
    if (!is_known) in.refuse("driver", "is " + driver_ + "; only its command was converted");
    if (!is_found) in.refuse("config", "is missing");
  }

  void read_command(FieldReader<config_fields>& config) {
    const std::vector<std::string> entrypoint =
        config.has("entrypoint") && config.take("entrypoint")->is_string()
            ? std::vector{config.text("entrypoint")}
            : config.texts("entrypoint");
    replaces_entrypoint_ = !entrypoint.empty();
    add_arguments(entrypoint, config.place_of("entrypoint"));
    if (driver_ == "java") {
      command_ = {"java"};
      add_arguments(config.texts("jvm_options"), config.place_of("jvm_options"));
      const std::string jar = config.text("jar_path");
      const std::string path = config.text("class_path");
      if (!path.empty()) add_arguments({"-cp", path}, config.place_of("class_path"));
      if (!jar.empty()) add_arguments({"-jar", jar}, config.place_of("jar_path"));
      add_arguments({config.text("class")}, config.place_of("class"));
      std::erase(command_, "");
    }
    if (std::string command = config.text("command"); !command.empty()) {
      // Nomad looks for programs among the downloaded files first.
      const bool is_downloaded =
          !has_image_ && command.find('/') == command.npos &&
          std::ranges::any_of(settings_.downloads, [&](const Download& one) {
            return one.url.substr(one.url.rfind('/') + 1).starts_with(command);
          });
      if (is_downloaded) command.insert(0, "local/");
      add_arguments({command}, config.place_of("command"));
    }
    add_arguments(config.texts("args"), config.place_of("args"));
  }

  // Files that templates write are secrets; others are in the sandbox.
  void add_volume(const std::string& source, const std::string& target, bool is_read_only,
                  const std::string& place) {
    const std::string path = sandbox_path(source);
    bool is_template = false;
    for (const auto& [file, secret] : template_files_) {
      const bool is_same = file == path;
      if (!is_same && !file.starts_with(path + "/")) continue;
      is_template = true;
      for (ConfigTemplate& one : settings_.templates) {
        if (one.path == "/" + file) one.path = target + file.substr(path.size());
      }
      for (SecretUse& use : settings_.secrets) {
        if (use.name == secret) use.file = target + (is_same ? "" : file.substr(path.size()));
      }
    }
    if (is_template) return;
    const bool is_host = source.starts_with('/') && !source.starts_with("/local") &&
                         !source.starts_with("/alloc") && !source.starts_with("/secrets");
    settings_.volumes.push_back({.kind = is_host ? VolumeKind::host : VolumeKind::sandbox,
                                 .source = is_host ? source : path,
                                 .target = target,
                                 .read_only = is_read_only,
                                 .map_ids = is_host,
                                 .create = is_host});
    if (is_host)
      group_.findings.push_back(
          {place, "has a path that must be allowed on the agents: --host-path " + source});
  }

  void read_volumes(FieldReader<config_fields>& config) {
    for (const std::string& volume : config.texts("volumes")) {
      const std::size_t colon = std::min(volume.find(':', volume.find('}') + 1), volume.size());
      const std::string target = volume.substr(std::min(colon + 1, volume.size()));
      const std::size_t end = std::min(target.find(':'), target.size());
      if (target.empty()) {
        config.refuse("volumes", "has " + volume + ", which has no target");
        continue;
      }
      add_volume(volume.substr(0, colon), target.substr(0, end), target.substr(end) == ":ro",
                 config.place_of("volumes"));
    }
    const auto mount = [&](const Json& one, const std::string& at) {
      FieldReader<docker_mount_fields> in(one, at, group_.findings);
      const std::string type = in.text("type", "volume");
      const std::string source = in.text("source");
      const std::string target = in.text("target");
      const bool is_read_only = in.truth("readonly", false);
      if (type == "bind") return add_volume(source, target, is_read_only, at);
      VolumeMount volume{.kind = VolumeKind::tmpfs, .target = target, .read_only = is_read_only};
      if (type == "volume") {
        volume.kind = source.empty() ? VolumeKind::sandbox : VolumeKind::persistent;
        volume.source = source.empty() ? "volumes/" + job_name(target) : job_name(source);
        volume.shared = !source.empty();
        const Json given = one.is_object() ? one.value("volume_options", Json()) : Json();
        for (const Json& options : given.is_array() ? given : Json::array({given})) {
          if (options.contains("driver_config"))
            in.fatal("volume_options",
                     "has a driver, but the data would be in a directory of a machine");
        }
      }
      settings_.volumes.push_back(std::move(volume));
    };
    blocks(config, "mount", mount);
    blocks(config, "mounts", mount);
  }

  // Reads settings that only the group's command can have here.
  void read_limits(FieldReader<config_fields>& config) {
    if (!is_main_) return;
    if (const std::string name = config.text("hostname"); !name.empty()) {
      options_.options.hostname = value_of(name, config.place_of("hostname"));
    }
    settings_.processes_max = config.whole("pids_limit", 0, 1'000'000'000);
    settings_.cpuset = config.text("cpuset_cpus");
  }

  void read_end(FieldReader<task_fields>& in) {
    const Duration kill = read_duration(in, "kill_timeout", std::chrono::seconds(5));
    group_.stage.kill_grace =
        std::min(std::max(group_.stage.kill_grace, kill), Duration(rules::kill_grace_max));
    const Duration delay = read_duration(in, "shutdown_delay", {});
    settings_.stop_delay = std::max(settings_.stop_delay, delay);
    const std::string signal = in.text("kill_signal");
    if (is_main_ && !signal.empty()) settings_.stop_signal = signal;
    if (!is_main_ && !signal.empty() && signal != "SIGTERM") {
      in.refuse("kill_signal", "is supported only for the first task of a group");
    }
    in.take("leader");  // The group's main task is the leader, if there is one.
  }

  void read_resources(FieldReader<task_fields>& task) {
    double cpu = 100;
    double cores = 0;
    double memory = 300;
    double memory_max = 0;
    Resources all;
    blocks(task, "resources", [&](const Json& object, const std::string& place) {
      FieldReader<resources_fields> in(object, place, group_.findings);
      const bool has_cpu = in.has("cpu");
      cpu = in.number("cpu", cpu);
      cores = in.number("cores", 0);
      memory = in.number("memory", memory);
      memory_max = in.number("memory_max", 0);
      in.take("network");  // The group's network has read it.
      if (cores == 0 && has_cpu) {
        in.refuse("cpu", "counts megahertz; 1000 of them were taken as one processor");
      }
      blocks(in, "device", [&](const Json& one, const std::string& at) {
        FieldReader<device_fields> device(one, at, group_.findings);
        const std::string name = device.text("name");
        const double count = device.number("count", 1);
        if (name.find("gpu") == name.npos) return device.refuse("name", "is no GPU");
        all.set("gpus", Scalar::from_double(count));
      });
    });
    all.set("cpus", Scalar::from_double(cores > 0 ? cores : cpu / megahertz_per_cpu));
    if (cores == 0) settings_.cpu_burst = true;  // Nomad's `cpu` is a share, not a limit.
    StageSpec& stage = group_.stage;
    stage.resources += all;
    // The tasks of a group share one limit, and -1 means that there is none.
    const double limit =
        memory_limit_of(settings_, stage.resources).to_double() + std::max(memory, memory_max);
    set_memory(stage, stage.resources.mem().to_double() + memory,
               settings_.mem_burst || memory_max < 0 ? 0 : limit);
  }

  void read_artifacts(FieldReader<task_fields>& task) {
    blocks(task, "artifact", [&](const Json& object, const std::string& place) {
      FieldReader<artifact_fields> in(object, place, group_.findings);
      const std::string path = sandbox_path(in.text("destination", "local"));
      Download download{.url = value_of(in.text("source"), in.place_of("source"))};
      const std::string mode = in.text("mode", "any");
      std::string file = download.url.substr(download.url.rfind('/') + 1);
      file = file.substr(0, file.find('?'));
      for (const char* end : {".zip", ".tar", ".tar.gz", ".tgz", ".tar.bz2", ".tbz2", ".tar.xz",
                              ".txz", ".tar.zst"}) {
        download.extract = download.extract || file.ends_with(end);
      }
      blocks(in, "options", [&](const Json& options, const std::string& at) {
        FieldReader<artifact_option_fields> option(options, at, group_.findings);
        const std::string checksum = option.text("checksum");
        if (checksum.starts_with("sha256:")) download.sha256 = checksum.substr(7);
        if (!checksum.empty() && !checksum.starts_with("sha256:")) {
          option.fatal("checksum", "is no SHA-256, so the file would not be checked");
        }
        if (option.text("archive") == "false") download.extract = false;
      });
      download.path = download.extract || mode == "file" ? path : path + "/" + file;
      // A program must be executable.
      download.executable = !download.extract && driver_ != "docker";
      const bool is_known = download.url.starts_with("http://") ||
                            download.url.starts_with("https://") ||
                            download.url.starts_with("file://") || download.url.starts_with('/');
      if (!is_known) {
        return in.refuse("source", "is " + download.url +
                                       ", which agents cannot fetch; write a URL "
                                       "that begins with https://");
      }
      settings_.downloads.push_back(std::move(download));
    });
  }

  static std::string read_change(FieldReader<template_fields>& in) {
    const std::string mode = in.text("change_mode", "restart");
    const std::string signal = in.text("change_signal", "SIGHUP");
    if (mode == "signal") return "signal " + signal.substr(signal.starts_with("SIG") ? 3 : 0);
    return mode == "restart" ? mode : "nothing";
  }

  void read_templates(FieldReader<task_fields>& task) {
    blocks(task, "template", [&](const Json& object, const std::string& place) {
      FieldReader<template_fields> in(object, place, group_.findings);
      const std::string source = in.text("source");
      std::string text = in.text("data");
      const std::string path = sandbox_path(in.text("destination", "local/template"));
      const bool is_environment = in.truth("env", false);
      const bool has_own_marks = in.text("left_delimiter", "{{") != "{{";
      in.take("right_delimiter");
      const std::string mode = in.text("perms", "644");
      std::string on_change = read_change(in);
      if (auto dynamic = is_environment || has_own_marks
                             ? std::nullopt
                             : translate_template(text, group_, name_)) {
        template_files_.try_emplace(path);
        return settings_.templates.push_back(
            {.path = "/" + path, .text = *std::move(dynamic), .on_change = std::move(on_change)});
      }
      const std::string original = text;
      std::string unknown =
          has_own_marks ? "" : render_template(text, in.place_of("data"), group_, name_);
      if (is_environment && !source.empty()) {
        return in.fatal("source", "is a file of variables; add them to `env`");
      }
      if (is_environment) {
        if (!unknown.empty()) text = with_service_references(text, group_, name_);
        return read_template_variables(text, in.place_of("data"), group_, template_variables_);
      }
      const std::string secret = job_name(group_.job) + "/" + job_name(name_) + "/" +
                                 job_name(path.substr(path.rfind('/') + 1));
      template_files_[path] = secret;
      settings_.secrets.push_back({.name = secret, .file = "/" + path, .mode = mode});
      if (source.empty()) group_.values[secret] = text;
      // References work only in arguments and variables.
      const std::size_t reference = text.find("$(");
      if (unknown.empty() && reference != text.npos && original.find("$(") == text.npos) {
        unknown = text.substr(reference, text.find(')', reference) + 1 - reference);
      }
      if (!source.empty()) {
        in.refuse("source", "is the file " + path +
                                ", which must be stored first: cluster secrets set " + secret +
                                " --file FILE");
      } else if (!unknown.empty()) {
        in.fatal("data", "is the file " + path + " with " + unknown +
                             ", which cannot be converted; write its value instead");
      }
    });
  }

  void read_volume_mounts(FieldReader<task_fields>& task) {
    blocks(task, "volume_mount", [&](const Json& object, const std::string& place) {
      FieldReader<volume_mount_fields> in(object, place, group_.findings);
      const auto volume = group_.volumes.find(in.text("volume"));
      const std::string target = in.text("destination");
      const bool is_read_only = in.truth("read_only", false);
      if (volume == group_.volumes.end()) return in.fatal("volume", "names no volume of the group");
      if (!has_image_ && target.starts_with('/'))
        return in.fatal("destination", "needs an image, or must be relative to the sandbox");
      VolumeMount& mount = settings_.volumes.emplace_back(volume->second);
      mount.target = target;
      mount.read_only = mount.read_only || is_read_only;
    });
  }

  // Nomad shows images the folders of the sandbox at these paths.
  void show_folders(const Json& task) {
    if (!has_image_) return;
    const std::string text = printed(task);
    for (const auto& [variable, folder] :
         {std::pair{"NOMAD_TASK_DIR", "/local"}, std::pair{"NOMAD_ALLOC_DIR", "/alloc"},
          std::pair{"NOMAD_SECRETS_DIR", "/secrets"}}) {
      // The files of templates are only there, and not below /sandbox.
      const bool has_files = !template_files_.empty() && text.find(variable) != text.npos;
      if (has_files) environment_.emplace(variable, folder);
      const bool is_used = has_files || text.find(std::string(":") + folder + "/") != text.npos ||
                           text.find(std::string("\"") + folder) != text.npos ||
                           text.find(std::string("=") + folder + "/") != text.npos ||
                           text.find(std::string(" ") + folder + "/") != text.npos;
      const auto& volumes = settings_.volumes;
      const bool is_known =
          std::ranges::find(volumes, folder, &VolumeMount::target) != volumes.end();
      if (!is_used || is_known) continue;
      settings_.volumes.push_back(
          {.kind = VolumeKind::sandbox, .source = folder + 1, .target = folder});
    }
  }

  Group& group_;
  TaskSettings& settings_;
  const bool is_main_;
  std::string name_;
  std::string driver_;
  bool has_image_ = false;
  std::string image_;
  std::vector<std::string> command_;
  bool replaces_entrypoint_ = false;
  std::string user_;
  std::string directory_;
  TaskOptions options_;
  Texts environment_;
  Texts template_variables_;
  Texts template_files_;  // Paths in the sandbox -> secrets.
  std::vector<HealthCheck> checks_;
};

}  // namespace

void read_task(const Json& object, const std::string& place, bool is_main, Group& group) {
  TaskReader(group, is_main).read(object, place);
}

}  // namespace cluster::importing::nomad
