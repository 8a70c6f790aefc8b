// The routes of `docker import`, `commit`, `load` and `save`. Agents keep images unpacked, so
// `commit` and `save` export a task's files as one layer.
#include <algorithm>
#include <map>
#include <utility>

#include "adapters/docker/engine/container_config.hpp"
#include "adapters/docker/engine/container_files.hpp"
#include "adapters/docker/engine/container_runs.hpp"
#include "adapters/docker/engine/image_changes.hpp"
#include "adapters/docker/engine/images.hpp"
#include "adapters/docker/engine/routes.hpp"
#include "agentlib/files/decompressed.hpp"

namespace cluster::docker {
namespace {

// `facts` has the members of an image's record.
Result<SpooledImage> single_layer_image(ImageSpool& spool, const Result<SpooledBlob>& layer,
                                        const Json& facts) {
  if (!layer) return layer.error();
  Json json = {{"os", "linux"},
               {"architecture", architecture_of(facts)},
               {"rootfs", {{"type", "layers"}, {"diff_ids", Json::array({layer->digest})}}}};
  for (const char* name : {"config", "created", "author"}) {
    if (const Json& value = field_in(facts, name); !value.is_null() && value != "")
      json[name] = value;
  }
  // buildah cannot extend an image whose history lacks a layer.
  json["history"].push_back({{"created", time_text(WallTime())}});
  const auto config = spool.add_json(json);
  if (!config) return config.error();
  return SpooledImage{.config = *config, .layers = {*layer}};
}

Result<Json> new_image_facts(Request& request, const Json& config) {
  if (auto allowed = request.exchange.require(Right::run); !allowed) return allowed.error();
  const auto changed = with_image_changes(config, query_values(request, "changes"));
  if (!changed) return changed;
  return Json{{"config", *changed},
              {"created", time_text(wall_now())},
              {"author", query_text(request.query, "author")}};
}

// Returns its id.
Result<std::string> register_image(Request& request, ImageSpool& spool,
                                   const Result<SpooledImage>& image, const Json& origin,
                                   const char* action) {
  auto record = image ? spool.store(request, *image) : image.error();
  if (!record) return record.error();
  (*record)["origin"] = origin;
  record = store_image(request, *record, untagged_name(*record), action);
  if (record && !query_text(request.query, "repo").empty())
    record = store_image(request, *record, image_name_in(request.query, "repo"), "tag");
  if (!record) return record.error();
  return text_in(*record, "digest");
}

// Copies the body, and fails unless it is a tar archive.
Result<void> copy_tar_body(Request& request, const ArchiveSink& sink) {
  const auto plain = agentlib::Decompressed::open(streamed_body(request), request.stop);
  if (!plain) return plain.error();
  const auto read = [&](char* to, std::size_t size) {
    return (*plain)->read(to, size, request.stop);
  };
  agentlib::TarReader archive([&](char* to, std::size_t size) -> Result<std::size_t> {
    const auto count = read(to, size);
    const auto sent = count ? sink({to, *count}) : count.error();
    return sent ? count : sent.error();
  });
  auto entry = archive.next();
  while (entry && *entry) entry = archive.next();
  const auto done = entry ? copy_to_sink(read, sink) : entry.error();
  return done ? (*plain)->finish(request.stop) : done;
}

Result<std::string> import_body(Request& request) {
  if (query_text(request.query, "fromSrc") != "-")
    return Error{Errc::invalid_argument,
                 "name an image to pull, or send an archive: curl URL | docker import -"};
  const auto facts = new_image_facts(request, Json::object());
  if (!facts) return facts.error();
  if (auto fits = check_platform(request.query, *facts); !fits) return fits.error();
  ImageSpool spool(request);
  const auto layer = spool.add(std::bind_front(copy_tar_body, std::ref(request)));
  return register_image(request, spool, single_layer_image(spool, layer, *facts),
                        {{"Comment", query_text(request.query, "message")}}, "import");
}

Result<Reply> commit_container(Request& request) {
  const auto container = find_container(request, query_text(request.query, "container"));
  if (!container) return container.error();
  const auto stored = read_record(request, container_config_key(container->id));
  if (!stored) return stored.error();
  const Json merged = with_image_defaults(request.body, field_in(*stored, "body"), "");
  Json config = Json::object();
  for (const char* name : {"User", "ExposedPorts", "Env", "Cmd", "Entrypoint", "Healthcheck",
                           "Volumes", "WorkingDir", "Labels", "StopSignal"})
    config[name] = field_in(merged, name);
  auto facts = new_image_facts(request, config);
  if (!facts) return facts.error();
  if (const auto parent = find_image(request, container->image_id))
    (*facts)["architecture"] = architecture_of(*parent);
  const Json origin = {{"Container", container->id},
                       {"ContainerConfig", {{"Image", container->image}}},
                       {"Parent", container->image_id},
                       {"Comment", query_text(request.query, "comment")}};
  const bool may_pause = !container->is_paused &&
                         (!request.query.contains("pause") || query_flag(request.query, "pause"));
  return read_container_files(request, *container, [&](const std::string& task) -> Result<Reply> {
    const bool pauses = may_pause && task == container->task();
    // If this master dies, the record tells the user to unpause it.
    const auto paused = pauses ? set_container_paused(request, *container, true) : container;
    if (!paused) {
      static_cast<void>(lasting_client(request).task_api().resume(task).get());
      return paused.error();
    }
    ImageSpool spool(request);
    const auto layer = spool.add(std::bind_front(export_task, std::ref(request), task));
    if (auto resumed = pauses ? set_container_paused(request, *paused, false) : paused; !resumed)
      return resumed.error();
    const auto id =
        register_image(request, spool, single_layer_image(spool, layer, *facts), origin, "commit");
    if (!id) return id.error();
    return json_reply({{"Id", *id}}, 201);
  });
}

// An image that was saved here and still exists keeps its id.
Result<Json> record_of_loaded(const Scope& scope, ImageSpool& spool, const SpooledImage& image) {
  const auto known = stored_images(scope);
  if (!known) return known.error();
  for (const auto& [digest, names] : *known) {
    for (const Json& one : names) {
      if (text_in(one, "saved_as") == image.config.digest) return one;
    }
  }
  const auto record = spool.store(scope, image);
  return record ? store_image(scope, *record, untagged_name(*record), "load") : record;
}

Result<void> load_body(Request& request, std::string& lines) {
  if (auto allowed = request.exchange.require(Right::run); !allowed) return allowed;
  const auto plain = agentlib::Decompressed::open(streamed_body(request), request.stop);
  if (!plain) return plain.error();
  agentlib::TarReader archive(
      [&](char* to, std::size_t size) { return (*plain)->read(to, size, request.stop); });
  ImageSpool spool(request);
  const auto images = spool.read_archive(archive);
  if (!images) return images.error();
  if (auto complete = (*plain)->finish(request.stop); !complete) return complete;
  const auto tell = [&](const std::string& text) {
    lines += json_reply({{"stream", text + "\n"}}).body;
  };
  for (const SpooledImage& image : *images) {
    const auto record = record_of_loaded(request, spool, image);
    if (!record) return record.error();
    if (image.tags.empty()) tell("Loaded image ID: " + text_in(*record, "digest"));
    for (const std::string& tag : image.tags) {
      if (auto named = store_image(request, *record, familiar_image_name(tag), "load"); !named)
        return named.error();
      tell("Loaded image: " + familiar_image_name(tag));
    }
  }
  return {};
}

Result<Reply> load_images(Request& request) {
  std::string lines;
  if (const auto loaded = load_body(request, lines); !loaded) {
    discard_body(request);
    if (loaded.error().code == Errc::permission) return loaded.error();
    const std::string& why = loaded.error().context;
    lines += json_reply({{"error", why}, {"errorDetail", {{"message", why}}}}).body;
  }
  request.exchange.begin_stream({.content_type = "application/json"});
  request.exchange.write(lines);
  return streamed_reply();
}

// If this fails, loading the archive makes an equal image with another id.
void note_saved_image(const Scope& scope, const std::string& digest, const SpooledImage& saved) {
  const auto all = scope.records.list(image_records);
  if (!all) return;
  for (const hosting::Record& record : all->records) {
    auto image = parse_json(record.value);
    if (!image || text_in(*image, "digest") != digest) continue;
    (*image)["saved_as"] = saved.config.digest;
    static_cast<void>(scope.records.put(record.key, printed(*image), record.revision));
  }
}

// A repository without a tag stands for all its tags.
Result<std::vector<std::string>> names_to_save(const Request& request) {
  std::vector<std::string> names;
  for (const std::string& name :
       request.name.empty() ? query_values(request, "names") : std::vector{request.name}) {
    const std::size_t before = names.size();
    const std::string full = familiar_image_name(name);
    if (full.ends_with(":latest") && !name.ends_with(":latest")) {
      const std::string prefix = full.substr(0, full.rfind(':') + 1);
      const auto tagged = request.records.list(image_records + prefix);
      if (!tagged) return tagged.error();
      for (const hosting::Record& one : tagged->records) {
        const std::string tag = one.key.substr((image_records + prefix).size());
        if (tag.find('/') == tag.npos)
          names.push_back(prefix + tag);  // Else it is a registry's port.
      }
    }
    if (names.size() == before) names.push_back(name);
  }
  if (names.empty()) return Error{Errc::invalid_argument, "name the images to save"};
  return names;
}

Result<Reply> save_images(Request& request) {
  if (auto allowed = request.exchange.require(Right::exec); !allowed) return allowed.error();
  ImageSpool spool;
  std::vector<SpooledImage> images;
  std::map<std::string, std::size_t> places;
  const auto names = names_to_save(request);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const auto image = find_image(request, name);
    if (!image) return image.error();
    const auto [place, is_new] = places.emplace(text_in(*image, "digest"), images.size());
    if (is_new) {
      const auto flat = flatten_image(request, spool, *image);
      if (!flat) return flat.error();
      note_saved_image(request, place->first, images.emplace_back(*flat));
    }
    const std::string tag = familiar_image_name(name);
    if (tag == text_in(*image, "name") && tag.find('@') == tag.npos)
      images[place->second].tags.push_back(tag);
  }
  request.exchange.begin_stream({.content_type = "application/x-tar"});
  if (!spool.write_archive(images, response_sink(request))) request.exchange.abort();
  return streamed_reply();
}

}  // namespace

Result<SpooledImage> flatten_image(Request& request, ImageSpool& spool, const Json& image) {
  const auto job = lasting_client(request)
                       .job_api()
                       .submit(image_job(text_in(image, "source"), BuiltinCommand::pause))
                       .get();
  if (!job) return job.error();
  auto task = await_launch(request, job->id);
  if (task && is_terminal(task->state)) task = Error{Errc::failed, task->message};
  const auto layer =
      task ? spool.add(std::bind_front(export_task, std::ref(request), task->id)) : task.error();
  abandon_job(request, job->id);
  return single_layer_image(spool, layer, image);
}

Result<Reply> import_image(Request& request) {
  const auto id = import_body(request);
  if (id) return json_reply({{"status", *id}});
  if (request.query.contains("fromSrc")) discard_body(request);
  return id.error();
}

Routes image_archive_routes() {
  return {{"POST", "/commit", commit_container},
          {"POST", "/images/load", load_images},
          {"GET", "/images/get", save_images},
          {"GET", "/images/*/get", save_images}};
}

}  // namespace cluster::docker
