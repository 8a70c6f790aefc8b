// Applies what the image of a task declares: its volumes and its health check. Also opens the
// writable layer that `keep_files` has kept.
#include <cerrno>
#include <filesystem>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/health/image_check.hpp"
#include "agentlib/modules/missing_modules.hpp"
#include "agentlib/preparation/task_files.hpp"
#include "api/model/image_pins.hpp"
#include "api/model/image_volumes.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/restart_policy.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

// The cache trusts a tag for a while, but `docker pull` must see a push that has just ended. If the
// registry does not respond, the cached image stays.
Result<void> follow_moved_tag(CachedImages& cache, const PrepareRequest& request,
                              const PrepareCall& call, Image& image) {
  const std::string& name = request.spec.settings.image;
  if (is_local_image(name) || name.find('@') != name.npos) return {};
  const auto digest = cache.resolve(name, call.cancel, request.registry_secret);
  if (!digest || *digest == image.digest) return {};
  auto current = cache.get(name + "@" + *digest, call, request.registry_secret);
  if (!current) return current.error();
  image = *std::move(current);
  return {};
}

}  // namespace

Result<std::string> TaskFiles::list_image_volumes(const std::string& image,
                                                  std::string_view registry_secret,
                                                  const std::stop_token& cancel) {
  if (!images_) return missing_module_error(FeatureId::images);
  const auto config = images_->inspect(image, cancel, registry_secret);
  if (!config) return config.error();
  return image_volumes_text(unmounted_volumes(config->volumes, {}));
}

Result<std::string> TaskFiles::image_user(const std::string& image,
                                          std::string_view registry_secret,
                                          const std::stop_token& cancel) {
  if (!images_) return missing_module_error(FeatureId::images);
  const auto config = images_->inspect(image, cancel, registry_secret);
  if (!config) return config.error();
  return config->user;
}

Result<void> TaskFiles::apply_image(const PrepareRequest& request, Images& images,
                                    const PrepareCall& call) {
  const TaskSettings& settings = request.spec.settings;
  if (settings.image.empty()) return {};
  Image& image = images.at(settings.image);
  if (settings.builtin == BuiltinCommand::describe_image && !options_.own_images) {
    if (auto current = follow_moved_tag(*images_, request, call, image); !current) return current;
  }
  if (settings.image_volumes && request.spec.job) {
    // The masters answer this refusal with a version of the service that has the volumes.
    const auto missing = unmounted_volumes(image.config.volumes, settings);
    if (!missing.empty()) return Error{Errc::invalid_argument, image_volumes_text(missing)};
  }
  if (!settings.image_check.enabled && settings.builtin != BuiltinCommand::describe_image)
    return {};
  if (!options_.own_images)
    images_->add_health_check(settings.image, image, call.cancel, request.registry_secret);
  const auto check = check_of_image(image.config, settings.image_check);
  const int code = check ? write_file(request.run, image_check_file,
                                      to_json(TaskSettings{.checks = {*check}}), {})
                         : 0;
  return code == 0 ? Result<void>() : system_error("write to " + request.run, code);
}

Result<std::string> TaskFiles::open_kept_layer(const TaskSpec& spec, const std::string& run,
                                               const Image& image) {
  const std::string layer = std::filesystem::path(run).replace_filename("layer").string();
  const auto origin_by = [&](const char* label) {
    const auto job = spec.labels.find(label);
    return image.digest + " " + (job == spec.labels.end() ? "" : job->second);
  };
  const std::string origin = origin_by(job_instance_label);
  const std::string path = layer + "/origin";
  const auto stored = read_file(path);
  if (!stored && errno != ENOENT) return system_error("read " + path, errno);
  if (stored == origin) return layer;
  if (stored != origin_by(files_job_label)) remove_tree(layer);
  std::error_code error;
  std::filesystem::create_directory(layer, error);
  const int code =
      error ? error.value() : write_file(layer, "origin", origin, {.durable = stored.has_value()});
  if (code != 0) return system_error("create " + layer, code);
  return layer;
}

}  // namespace cluster::agentlib
