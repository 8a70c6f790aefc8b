#include "agentlib/preparation/task_files.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/container/decision.hpp"
#include "agentlib/container/ids.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/translate.hpp"
#include "agentlib/files/copy_layers.hpp"
#include "agentlib/files/disk_use.hpp"
#include "agentlib/files/file_access.hpp"
#include "agentlib/identity/identity_mount.hpp"
#include "agentlib/limits/machine_watch.hpp"
#include "agentlib/model.hpp"
#include "agentlib/modules/missing_modules.hpp"
#include "agentlib/modules/network_module.hpp"
#include "agentlib/preparation/master_inputs.hpp"
#include "agentlib/preparation/task_access.hpp"
#include "agentlib/process/mesos_variables.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "agentlib/storage/external_storage.hpp"
#include "agentlib/templates/template_files.hpp"
#include "api/model/image_pins.hpp"
#include "api/model/job.hpp"
#include "api/model/lost_outputs.hpp"
#include "api/model/task_digests.hpp"
#include "base/files/confined_directory.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/worker.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/process_model.hpp"
#include "base/task/task_disk.hpp"
#include "base/task/task_needs.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::chrono::minutes clean_pause{1};
constexpr const char* copy_size_file = "image_size";
// The stage in which files of earlier stages are copied, and the reason if that fails.
constexpr const char* copied_files = reason_no_inputs;
constexpr const char* attached_volumes = "volumes";  // The stage in which plug-ins do that.
// The contents of a task's archives are limited by its disk resource, or else by this.
constexpr std::uint64_t archive_bytes_max = std::uint64_t{100} << 30;

std::uint64_t archive_limit(const TaskSpec& spec) {
  const std::uint64_t limit = disk_limit_of(spec);
  return limit != 0 ? limit : archive_bytes_max;
}

// Containers of a task with images share a user namespace, so each must know the ids of all.
void share_ids(const std::vector<LaunchOrder*>& orders) {
  for (auto ids : {&ContainerPlan::users, &ContainerPlan::groups}) {
    std::vector<std::uint32_t> high;
    for (const LaunchOrder* order : orders) {
      // One range is enough for usual users, and it is the same in all images.
      if (!order->container || (*order->container.*ids).size() < 2) continue;
      for (const IdRange& range : *order->container.*ids) high.push_back(range.inside);
    }
    if (high.empty()) continue;
    for (LaunchOrder* order : orders) {
      if (order->container && !order->container->layers.empty()) {
        *order->container.*ids = map_image_ids(high);
      }
    }
  }
}

// Returns the ids that the task's command will have on this machine. The tasks of an agent without
// root have its own, which need no check.
Result<TaskUser> reader_of_downloads(const TaskSpec& spec, const Images& images) {
  if (::geteuid() != 0) return TaskUser();
  const Image* image = spec.settings.image.empty() ? nullptr : &images.at(spec.settings.image);
  const auto decision = decide_program(
      {.spec = spec,
       .image = image == nullptr ? nullptr : &image->config,
       .is_root = true,
       .arguments = {""},
       .accounts = read_accounts(image == nullptr ? std::vector<std::string>() : image->layers)});
  if (!decision) return decision.error();
  if (image == nullptr) return decision->user;
  return TaskUser{.user = outside_id(image_ids(), decision->user.user),
                  .group = outside_id(image_ids(), decision->user.group)};
}

// Lets `path` lead to the directory that contains it, unless an output has this name.
Result<void> link_to_parent(const std::string& sandbox, const std::string& path) {
  auto root = ConfinedDirectory::open(sandbox);
  if (!root) return std::move(root).error();
  const auto place = root->find(path);
  if (!place) return place.error();
  if (::symlinkat(".", place->directory, place->name.c_str()) == 0 || errno == EEXIST) return {};
  return system_error("create " + path, errno);
}

std::string exposed_ports_of(const Images& images) {
  std::string ports;
  for (const auto& [name, image] : images) {
    for (const std::string& port : image.config.exposed_ports) ports += port + " ";
  }
  return ports;
}

// Without overlayfs, the volume at "/" has a whole copy of the image.
Result<void> copy_image_once(const std::string& volume, const std::string& run, Image& image,
                             const PrepareCall& call) {
  const std::string copy = volume + "/root";
  if (std::error_code error;
      !std::filesystem::is_directory(std::filesystem::symlink_status(copy, error))) {
    remove_tree(run + "/root");
    if (auto copied = copy_layers(image.layers, run + "/root", call.cancel); !copied) return copied;
    std::filesystem::rename(run + "/root", copy, error);
    if (error) return system_error("create " + copy, error.value());
  }
  image.layers = {copy};
  return {};
}

bool has_master_inputs(const TaskSettings& settings) {
  return !settings.uploads.empty() || !settings.results_from.empty();
}

}  // namespace

TaskFiles::TaskFiles(TaskFilesOptions options, Logger logger)
    : options_(std::move(options)),
      images_(options_.modules.images ? options_.modules.images->open_cache(options_.images, logger)
                                      : nullptr),
      downloads_(options_.downloads) {
  std::error_code ignored;
  std::filesystem::create_directories(options_.volumes.directory, ignored);
  auto closed = close_volumes_directory(options_.volumes.directory);
  if (closed && !options_.volumes.has_mounts)
    closed = admit_volume_users(options_.volumes.directory, nullptr);
  if (!closed) logger.error("tasks cannot write to volumes", "why", closed.error().context);
  // The worker deletes them, because that may take long. They are listed before any task creates
  // new ones.
  cleaner_ = start_worker(
      [this, unfinished = find_unfinished_volumes(options_.volumes)](const std::stop_token& stop) {
        for (const std::string& path : unfinished) {
          if (!stop.stop_requested()) remove_tree(path);
        }
        clean_regularly(stop);
      });
}

bool TaskFiles::needs_preparation(const TaskSettings& settings) {
  return needs_container(settings) || !settings.downloads.empty() || !settings.containers.empty() ||
         !settings.files_from.empty() || !settings.templates.empty() || has_master_inputs(settings);
}

Result<PreparedTask> TaskFiles::prepare(PrepareRequest request, const PrepareCall& call,
                                        LaunchStages& stages) {
  const TaskSettings& settings = request.spec.settings;
  if (has_images(settings)) stages.begin("image");
  PreparedTask prepared{.order = request.order, .images = std::move(request.images)};
  const bool has_earlier_images = !prepared.images.empty();  // Their digests were reported.
  if (auto got = get_images(settings, request.registry_secret, prepared.images, call); !got)
    return std::move(got).error();
  if (!has_earlier_images) {
    if (auto written = write_image_digests(request, prepared.images); !written)
      return written.error();
  }
  if (auto done = apply_image(request, prepared.images, call); !done) return done.error();
  if (!request.is_restart && !settings.downloads.empty()) {
    stages.begin("downloads");
    const auto reader = reader_of_downloads(request.spec, prepared.images);
    if (!reader) return reader.error();
    auto put = downloads_.put_all(settings.downloads, request.sandbox, archive_limit(request.spec),
                                  call, *reader, settings.confined);
    if (!put) return std::move(put).error();
  }
  if (!request.is_restart && has_master_inputs(settings)) {
    stages.begin("inputs");
    if (auto got = get_inputs(request, call); !got) return std::move(got).error();
  }
  if (!request.is_restart && !settings.files_from.empty()) {
    stages.begin(copied_files);
    if (auto copied = copy_files(request, call); !copied) return std::move(copied).error();
  }
  if (std::ranges::any_of(settings.volumes, is_external)) {
    stages.begin(attached_volumes);
    if (auto attached = attach_volumes(request, call); !attached)
      return std::move(attached).error();
  }
  stages.begin("sandbox");
  if (const auto& network = options_.modules.network) {
    auto ready =
        network->prepare(request, options_, exposed_ports_of(prepared.images), call.cancel);
    if (!ready) return std::move(ready).error();
  }
  if (!settings.templates.empty()) {
    auto made = make_template_files(
        request.run, {.order = prepared.order, .spec = request.spec, .services = options_.services},
        call.cancel);
    if (!made) return std::move(made).error();
  }
  auto memory = prepare_shared_volumes(request.spec, request.sandbox, request.run);
  if (!memory) return std::move(memory).error();
  prepared.order.shared_memory = *std::move(memory);
  if (auto done = prepare_containers(request, prepared, call); !done) {
    return std::move(done).error();
  }
  if (call.cancel.stop_requested()) return Error{Errc::cancelled, "the preparation was cancelled"};
  return prepared;
}

Result<void> TaskFiles::get_images(const TaskSettings& settings, std::string_view registry_secret,
                                   Images& images, const PrepareCall& call) {
  std::vector<std::string> names{settings.image};
  for (const TaskContainer& container : settings.containers) names.push_back(container.image);
  for (const std::string& name : names) {
    if (name.empty() || images.contains(name)) continue;
    if (!images_) return missing_module_error(FeatureId::images);
    auto got = options_.own_images ? options_.own_images->get(name, call)
                                   : images_->get(name, call, registry_secret);
    if (!got) return std::move(got).error();
    images.emplace(name, *std::move(got));
  }
  return {};
}

Result<void> TaskFiles::write_image_digests(const PrepareRequest& request,
                                            const Images& images) const {
  // The store of a host program need not accept names with digests.
  if (!request.spec.job || options_.own_images) return {};
  TaskDigests digests;
  for (const std::string& name : unpinned_images(request.spec.settings, {})) {
    const Image& image = images.at(name);
    const auto published = images_->digest_in_use(name, image.layers, request.registry_secret);
    digests.images[name] = published && !is_local_image(name) ? *published : image.digest;
  }
  if (digests.images.empty()) return {};
  const int code = write_file(request.run, image_digests_file, encode(digests), {});
  return code == 0 ? Result<void>() : system_error("write to " + request.run, code);
}

Result<void> TaskFiles::get_inputs(const PrepareRequest& request, const PrepareCall& call) {
  // Another framework could name the digest or the task id of somebody else.
  if (request.key.framework != jobs_framework())
    return Error{Errc::invalid_argument, "uploads and results_from are only for tasks of jobs"};
  const AskMasters& ask = options_.stage_copies.ask_masters;
  const StageCopyRequest copy{
      .task = request.key, .sandbox = request.sandbox, .bytes_max = disk_limit_of(request.spec)};
  for (const Upload& upload : request.spec.settings.uploads) {
    if (auto put = put_upload(ask, downloads_, copy, upload, call); !put) return put;
  }
  return put_results(ask, request.spec, request.sandbox, call);
}

Result<void> TaskFiles::copy_files(const PrepareRequest& request, const PrepareCall& call) {
  const StageCopyRequest copy{
      .task = request.key, .sandbox = request.sandbox, .bytes_max = disk_limit_of(request.spec)};
  const StageFiles* previous = nullptr;
  for (const StageFiles& from : request.spec.settings.files_from) {
    // The outputs of an array of one task have two paths.
    const bool is_alias =
        previous != nullptr && previous->task == from.task && previous->path + "/0" == from.path;
    previous = &from;
    auto copied = is_alias ? link_to_parent(request.sandbox, from.path)
                           : copy_stage_files(options_.stage_copies, copy, from, call);
    if (!copied) return copied;
  }
  return {};
}

Result<void> TaskFiles::attach_volumes(const PrepareRequest& request,
                                       const PrepareCall& call) const {
  const std::shared_ptr<ExternalStorage>& external = options_.volumes.external;
  if (!external) return Error{Errc::unsupported, "the agent was started without --csi-plugin"};
  return external->attach(request.spec, request.is_restart, call);
}

Result<void> TaskFiles::prepare_containers(const PrepareRequest& request, PreparedTask& prepared,
                                           const PrepareCall& call) {
  const ContainerView main = view_of(nullptr, request.spec, prepared.order, request.run);
  prepared.order = main.order;
  if (auto free = await_volumes(request.spec.settings, call); !free) return free;
  KeptIdsChooser ids;
  if (const auto& images = options_.modules.images)
    ids = images->make_ids_chooser(request.spec.settings, options_.volumes.directory);
  const Program own{.view = main, .run = request.run, .order = prepared.order, .choose_ids = ids};
  if (auto done = prepare_program(own, prepared.images, call); !done) return done;
  const std::vector<TaskContainer>& containers = request.spec.settings.containers;
  std::vector<LaunchOrder> orders;
  std::vector<LaunchOrder*> all{&prepared.order};
  orders.reserve(containers.size());
  for (const TaskContainer& container : containers) {
    const ContainerView view = view_of(&container, request.spec, request.order, request.run);
    LaunchOrder& order = orders.emplace_back(view.order);
    all.push_back(&order);
    const std::string run = container_directory(request.run, container.name);
    std::error_code error;
    std::filesystem::create_directories(run, error);
    if (error) return system_error("create " + run, error.value());
    const Program program{
        .view = view, .run = run, .order = order, .choose_ids = ids, .is_container = true};
    if (auto done = prepare_program(program, prepared.images, call); !done) {
      Error why = std::move(done).error();
      why.context = "container " + container.name + ": " + why.context;
      return why;
    }
  }
  if (::geteuid() == 0) share_ids(all);
  settle_volume_owners(all);
  for (std::size_t i = 0; i < containers.size(); ++i) {
    const std::string run = container_directory(request.run, containers[i].name);
    if (const int code = write_file(run, order_file, encode(orders[i]), {})) {
      return system_error("write to " + run, code);
    }
  }
  const bool has_others =
      std::any_of(containers.begin(), containers.end(), [](const TaskContainer& one) {
        return !one.image.empty() || !one.user.empty() || one.own_privileges;
      });
  // Like /tmp: containers with other users can use the sandbox, too.
  if (has_others) ::chmod(request.sandbox.c_str(), 01777);
  return admit_task_users(std::filesystem::path(request.sandbox).parent_path().string(), all);
}

Result<void> TaskFiles::prepare_program(const Program& program, const Images& images,
                                        const PrepareCall& call) {
  const TaskSettings& settings = program.view.spec.settings;
  std::optional<Image> root;
  if (!settings.image.empty()) root = images.at(settings.image);
  Result<std::string> layer = std::string();
  if (root && settings.keep_files && !program.is_container &&
      std::ranges::none_of(settings.volumes, is_root_volume))
    layer = open_kept_layer(program.view.spec, program.run, *root);
  if (!layer) return std::move(layer).error();
  const auto kept = root ? program.choose_ids(program.view.spec, *root, *layer, call) : KeptIds{};
  if (!kept) return kept.error();
  if (auto free = await_volumes(settings, call); !free) return free;
  LaunchOrder& order = program.order;
  auto volumes = prepare_volumes(program.view.spec, order.sandbox, options_.volumes,
                                 root ? &*root : nullptr, call.cancel);
  if (!volumes) return std::move(volumes).error();
  if (!layer->empty()) volumes->root = *std::move(layer);
  if (root && !options_.has_overlay) {
    auto copied = volumes->root.empty() ? copy_image(program, *root, call) : with_file_access([&] {
      return copy_image_once(volumes->root, program.run, *root, call);
    });
    if (!copied) return copied;
  }
  auto shown = show_files(program.view.templates, program.view.spec, order.sandbox,
                          options_.volumes, *volumes);
  if (!shown) return shown;
  if (root) add_mesos_sandbox(order, volumes->mounts);
  shown = add_identity_mount(options_.agent_directory, program.view.spec, order, volumes->mounts);
  if (!shown) return shown;
  if (auto done = prepare_secret_files(order, settings); !done) return done;
  auto added = add_container(order, {.spec = program.view.spec,
                                     .image = root ? &*root : nullptr,
                                     .sandbox = order.sandbox,
                                     .run = program.run,
                                     .volumes = volumes->mounts,
                                     .has_overlay = options_.has_overlay,
                                     .owns_sandbox = !program.is_container,
                                     .service_names = options_.service_names,
                                     .network = options_.network,
                                     .root_volume = volumes->root,
                                     .kept = *kept,
                                     .confinement = options_.confinement,
                                     .gpu_edits = options_.gpu_edits,
                                     .modules = options_.modules});
  if (!added || !order.container) return added;
  for (const std::string& path : program.view.hidden) order.container->masked.push_back(path);
  auto given =
      adopt_rootless_volumes(*volumes, *order.container, settings, root ? &*root : nullptr);
  if (given) given = give_volumes(*volumes, *order.container);
  const bool follows_links = !root && !options_.volumes.has_mounts && !volumes->managed.empty();
  if (!given || !follows_links || order.container->user == ::geteuid()) return given;
  return admit_volume_users(options_.volumes.directory, &order);
}

Result<void> TaskFiles::await_volumes(const TaskSettings& settings, const PrepareCall& call) const {
  VolumeHolds& holds = *options_.volumes.holds;
  for (const VolumeMount& volume : settings.volumes) {
    if (volume.kind != VolumeKind::persistent) continue;
    if (holds.has(volume.source)) {
      call.on_progress("waits for the end of a backup or restore of its volume " + volume.source);
    }
    if (!holds.wait(volume.source, call.cancel)) {
      return Error{Errc::cancelled, "the preparation was cancelled"};
    }
  }
  return {};
}

Result<void> TaskFiles::copy_image(const Program& program, Image& image, const PrepareCall& call) {
  call.on_progress("copying the image " + program.view.spec.settings.image);
  const std::string copy = program.run + "/root";
  if (auto copied = copy_layers(image.layers, copy, call.cancel); !copied) return copied;
  image.layers = {copy};
  const std::string size = std::to_string(disk_use(copy, call.cancel));
  const int code = write_file(program.run, copy_size_file, size, {});
  return code == 0 ? Result<void>() : system_error("write to " + program.run, code);
}

std::shared_ptr<const void> TaskFiles::hold(const std::string& run, const LaunchOrder& order) {
  const std::vector<std::string> layers = layers_of_task(run, order);
  return layers.empty() || !images_ ? nullptr : images_->hold(layers);
}

Result<std::string> TaskFiles::resolve_image(const std::string& image, const std::string& run,
                                             std::string_view registry_secret,
                                             const std::stop_token& cancel) {
  if (!images_) return missing_module_error(FeatureId::images);
  if (run.empty()) return images_->resolve(image, cancel, registry_secret);
  const auto order = read_order(run);
  if (!order) return Error{Errc::not_found, "the task does not run here"};
  return images_->digest_in_use(image, layers_of_task(run, *order), registry_secret);
}

void TaskFiles::make_room() {
  std::lock_guard lock(mutex_);
  wants_room_ = true;
  changed_.notify_all();
}

void TaskFiles::clean_regularly(const std::stop_token& stop) {
  auto has_room = [this] {
    auto space =
        read_disk_space(images_ ? options_.images.directory : options_.downloads.directory);
    return !space || !space->is_low();
  };
  for (std::unique_lock lock(mutex_); !stop.stop_requested();) {
    changed_.wait_for(lock, stop, clean_pause, [this] { return wants_room_; });
    if (stop.stop_requested()) return;
    wants_room_ = false;
    lock.unlock();
    const auto now = std::chrono::system_clock::now();
    downloads_.clean(now, has_room);
    if (images_) images_->clean(now, has_room);
    lock.lock();
  }
}

TaskEnd end_of_failed_preparation(const Error& error, std::string_view stage) {
  const bool is_of_files = stage == copied_files;
  switch (error.code) {
    case Errc::disk_full:
    case Errc::storage:
    case Errc::read_only: return {.reason = "disk", .message = error.context};
    case Errc::cancelled: return {.message = "killed while it was prepared"};
    case Errc::invalid_argument:
    case Errc::not_found:
    case Errc::permission:
    case Errc::too_large:
    case Errc::corrupt:
      return {.reason = is_of_files ? copied_files : "launch_failed", .message = error.context};
    default:
      // The plug-in has refused for good, so another attempt would fail too.
      if (stage == attached_volumes) return {.reason = "launch_failed", .message = error.context};
      return {.reason = is_of_files ? copied_files : "source", .message = error.context};
  }
}

std::vector<std::string> layers_of_task(const std::string& run, const LaunchOrder& order) {
  std::vector<std::string> layers;
  const auto add = [&](const std::optional<LaunchOrder>& one) {
    if (!one || !one->container) return;
    for (const std::string& layer : one->container->layers) layers.push_back(original_layer(layer));
  };
  add(order);
  for (const OrderedContainer& one : order.containers) {
    add(read_order(container_directory(run, one.name)));
  }
  return layers;
}

std::uint64_t disk_limit_of(const TaskSpec& spec) {
  const Scalar megabytes = spec.resources.scalar("disk");
  const std::uint64_t all =
      static_cast<std::uint64_t>(std::max<std::int64_t>(megabytes.in_thousandths(), 0)) * 1048576 /
      1000;
  return all - std::min(all, disk_of_volumes(spec.settings) << 20);
}

std::vector<DiskWatchPlace> volumes_with_sizes(const TaskSpec& spec, const std::string& directory) {
  std::vector<DiskWatchPlace> places;
  for (const VolumeMount& volume : spec.settings.volumes) {
    if (volume.kind != VolumeKind::persistent || volume.size_max == 0) continue;
    if (is_external(volume)) continue;  // Its storage system keeps it to its size.
    // The last part follows a link to another disk.
    places.push_back({.directories = {directory + "/" + volume.source + "/."},
                      .bytes_max = volume.size_max,
                      .volume = volume.source});
  }
  return places;
}

std::string problem_of_full(const DiskWatchPlace& place, std::uint64_t bytes) {
  const std::string used = std::to_string(bytes >> 20) + " MB";
  const std::string most = std::to_string(place.bytes_max >> 20) + " MB";
  if (place.volume.empty()) return "it used " + used + " of disk, more than its " + most;
  return "its volume " + place.volume + " is full: it has " + used + ", more than its size of " +
         most + "; start it with a larger one";
}

std::uint64_t image_copy_size(const std::string& run) {
  std::uint64_t total = 0;
  const auto add = [&](const std::string& directory) {
    std::uint64_t size = 0;
    parse_number(read_file(directory + "/" + copy_size_file).value_or("0"), size);
    total += size;
  };
  add(run);
  std::error_code error;
  for (std::filesystem::directory_iterator at(run + "/containers", error), last;
       !error && at != last; at.increment(error)) {
    add(at->path().string());
  }
  return total;
}

bool has_stage_outputs(const std::string& directory, const TaskKey& task) {
  return is_safe(task) && !read_stage_outputs(task_directory(directory, task)).empty();
}

}  // namespace cluster::agentlib
