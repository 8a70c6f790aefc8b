#include "adapters/docker/engine/images.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "adapters/docker/engine/container_runs.hpp"
#include "adapters/docker/engine/image_selection.hpp"
#include "adapters/docker/engine/routes.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::docker {
namespace {

constexpr std::chrono::seconds pull_retry_time{3};  // Another agent may reach the registry.
// Some clients notice only the errors that have an HTTP status, so the head waits this long.
constexpr std::chrono::seconds pull_quiet_time{10};

// No client can pull these names, which need no registry.
bool is_native_image(std::string_view name) {
  return name.starts_with("oci:/") || name.starts_with("docker-archive:/") ||
         name.starts_with("cluster://");
}

// A job pulls it, so credentials, permissions and quotas apply as for any task.
Result<Json> describe_image(const Scope& scope, const std::string& name,
                            const std::function<void(const std::string&)>& on_progress) {
  const auto handle =
      scope.client.job_api().submit(image_job(name, BuiltinCommand::describe_image)).get();
  if (!handle) return handle.error();
  const auto task = await_launch(scope, handle->id, on_progress, pull_retry_time);
  if (!task) {
    abandon_job(scope, handle->id);
    return task.error();
  }
  if (is_terminal(task->state) && task->state != TaskState::finished)
    return Error{Errc::not_found, "No such image: " + task->message};
  std::string text;
  for (auto logs =
           scope.client.task_api().logs(task->id, {.follow = true, .standard_error = false});
       !text.ends_with('\n');) {
    const auto event = logs.next().get();
    if (!event) return event.error();
    if (!*event || text.size() > hosting::record_size_max)
      return Error{Errc::failed, "the agent has not described the image " + name};
    text += (*event)->data.view();
  }
  auto image = parse_json(text);
  if (!image) return image;
  (*image)["source"] = is_native_image(name)
                           ? name
                           : name.substr(0, name.find('@')) + "@" + text_in(*image, "digest");
  (*image)["pulled"] = stamp_of(wall_now());
  return image;
}

Result<Json> pull_image(const Scope& scope, const std::string& name, const Query& query,
                        const std::function<void(const std::string&)>& on_progress) {
  auto image = describe_image(scope, name, on_progress);
  if (!image) return image;
  if (auto fits = check_platform(query, *image); !fits) return fits.error();
  Json record = *image;
  if (const auto known = find_image(scope, text_in(*image, "digest"))) {
    record = *known;
    image->erase("pulled");
    record.update(*image);
  }
  return store_image(scope, record, name, "pull");
}

Result<Reply> get_distribution(Request& request) {
  const auto image = describe_image(request, familiar_image_name(request.name), {});
  if (!image) return image.error();
  const Json platforms =
      Json::array({{{"os", "linux"}, {"architecture", architecture_of(*image)}}});
  return json_reply(
      {{"Descriptor", {{"digest", text_in(*image, "digest")}}}, {"Platforms", platforms}});
}

Result<Reply> get_images(Request& request) {
  const auto images = stored_images(request);
  if (!images) return images.error();
  const auto rows = select_images(*images, request.query, wall_now());
  if (!rows) return rows.error();
  return json_reply(*rows);
}

Result<Reply> get_image(Request& request) {
  const auto image = find_image(request, request.name);
  if (!image) return image.error();
  auto images = stored_images(request);
  if (!images) return images.error();
  Json details =
      image_summary(images->try_emplace(text_in(*image, "digest"), 1, *image).first->second);
  details["Created"] = time_text(creation_of(*image));
  details["Author"] = text_in(*image, "author");
  details["Config"] = field_in(*image, "config");
  if (const Json& origin = field_in(*image, "origin"); origin.is_object()) {
    details.update(origin);
    // It has the variables of a container.
    if (!request.exchange.require(Right::exec)) details["Config"]["Env"] = Json::array();
  }
  details["Os"] = "linux";
  details["Architecture"] = architecture_of(*image);
  details["RootFS"] = {{"Type", "layers"}};
  return json_reply(details);
}

Result<Reply> post_image(Request& request) {
  if (query_text(request.query, "fromImage").empty()) return import_image(request);
  const std::string name = image_name_in(request.query, "fromImage");
  bool is_streaming = false;
  const auto send = [&](const Json& line) {
    if (!std::exchange(is_streaming, true))
      request.exchange.begin_stream({.content_type = "application/json"});
    request.exchange.write(json_reply(line).body);
  };
  const WallTime quiet_until = wall_now() + pull_quiet_time;
  const auto before = read_record(request, image_records + name);
  const auto image = pull_image(request, name, request.query, [&](const std::string& text) {
    if (wall_now() > quiet_until) send({{"status", text}});
  });
  if (!image && !is_streaming) return image.error();
  if (image) {
    send({{"status", "Digest: " + text_in(*image, "digest")}});
    const bool is_same = before && text_in(*before, "digest") == text_in(*image, "digest");
    send({{"status",
           (is_same ? "Status: Image is up to date for " : "Status: Downloaded newer image for ") +
               name}});
  } else {
    send({{"error", image.error().context}, {"errorDetail", {{"message", image.error().context}}}});
  }
  return streamed_reply();
}

Result<Reply> tag_image(Request& request) {
  if (query_text(request.query, "repo").empty())
    return Error{Errc::invalid_argument, "the parameter repo is missing"};
  const std::string name = image_name_in(request.query, "repo");
  if (name.find('@') != name.npos)
    return Error{Errc::invalid_argument, "refusing to create a tag with a digest reference"};
  auto image = find_image(request, request.name);
  if (image) image = store_image(request, *image, name, "tag");
  if (!image) return image.error();
  return empty_reply(201);
}

}  // namespace

std::string repository_of(std::string name) {
  name.resize(std::min(name.find('@'), name.size()));
  const std::size_t mark = name.find_last_of(":/");
  return mark != name.npos && name[mark] == ':' ? name.substr(0, mark) : name;
}

std::string image_name_in(const Query& query, const std::string& parameter) {
  const std::string name = query_text(query, parameter);
  const std::string tag = query_text(query, "tag");
  return familiar_image_name(
      tag.empty() ? name : repository_of(name) + (tag.find(':') == tag.npos ? ":" : "@") + tag);
}

Result<Json> store_image(const Scope& scope, Json image, const std::string& name,
                         const char* action) {
  image["name"] = name;
  Writes writes{{image_records + name, printed(image)},
                event_record("image", action, name, {{"name", name}})};
  auto earlier = read_record(scope, image_records + name);
  if (!earlier) return earlier;
  // A pulled image that loses its tag stays known by its id. A held one has that record already.
  if (!earlier->is_null() && !is_native_image(text_in(*earlier, "source")) &&
      text_in(*earlier, "digest") != text_in(image, "digest")) {
    (*earlier)["name"] = untagged_name(*earlier);
    writes.push_back({image_records + untagged_name(*earlier), printed(*earlier)});
  }
  const auto written = scope.records.write(std::move(writes));
  if (!written) return written.error();
  return image;
}

JobSpec image_job(const std::string& image, BuiltinCommand command) {
  JobSpec job{.name = "docker-pull"};
  StageSpec& stage = job.stages.emplace_back();
  stage.resources.set("cpus", Scalar::thousandths(1));
  stage.settings.image = image;
  stage.settings.network.mode = NetworkMode::none;
  stage.settings.cpu_burst = true;
  stage.settings.builtin = command;
  job.settings.job_time_max = std::chrono::hours(1);
  return job;
}

Result<ImagesByDigest> stored_images(const Scope& scope) {
  const auto all = scope.records.list(image_records);
  if (!all) return all.error();
  ImagesByDigest images;
  for (const hosting::Record& record : all->records) {
    if (const auto image = parse_json(record.value))
      images[text_in(*image, "digest")].push_back(*image);
  }
  return images;
}

WallTime creation_of(const Json& image) {
  const auto time = parse_utc_time(text_in(image, "created"));
  return time && *time >= WallTime()
             ? *time
             : WallTime(std::chrono::milliseconds(number_in(image, "pulled")));
}

std::vector<std::vector<Json>> newest_images_first(const ImagesByDigest& images) {
  // Reproducible builds all have one time, so the time of arrival decides among them.
  std::multimap<std::pair<WallTime, std::int64_t>, const std::vector<Json>*, std::greater<>> by_age;
  for (const auto& [digest, names] : images)
    by_age.emplace(std::pair(creation_of(names.back()), number_in(names.back(), "pulled")), &names);
  std::vector<std::vector<Json>> sorted;
  sorted.reserve(images.size());
  for (const auto& [age, names] : by_age) sorted.push_back(*names);
  return sorted;
}

Json image_summary(const std::vector<Json>& names) {
  const Json& image = names.back();
  const std::string digest = text_in(image, "digest");
  Json tags = Json::array();
  for (const Json& one : names) {
    if (text_in(one, "name").find('@') == std::string::npos) tags.push_back(text_in(one, "name"));
  }
  return {
      {"Id", digest},
      {"ParentId", text_in(field_in(image, "origin"), "Parent")},
      {"RepoTags", tags},
      {"RepoDigests", is_native_image(text_in(image, "source"))
                          ? Json::array()
                          : Json::array({repository_of(text_in(image, "source")) + "@" + digest})},
      {"Created", stamp_of(creation_of(image)) / 1000},
      {"Size", number_in(image, "size")},
      {"SharedSize", -1},
      {"Containers", -1},
      {"Labels", map_in(field_in(image, "config"), "Labels")}};
}

std::string architecture_of(const Json& image) {
  const std::string name = text_in(image, "architecture");
  return name.empty() ? engine_architecture : name;
}

Result<void> check_platform(const Query& query, const Json& image) {
  const std::string platform = query_text(query, "platform");
  const auto parts = split<std::string>(platform, "/");
  std::string wanted = parts[parts.front() == "linux" && parts.size() > 1 ? 1 : 0];
  if (wanted == "x86_64" || wanted == "aarch64") wanted = wanted == "x86_64" ? "amd64" : "arm64";
  if (platform.empty() || platform == "linux" || wanted == architecture_of(image)) return {};
  return Error{Errc::invalid_argument, "invalid platform " + platform +
                                           ": the agents pull this image for linux/" +
                                           architecture_of(image)};
}

std::string familiar_image_name(std::string name) {
  if (is_native_image(name)) return name;
  for (const std::string_view prefix : {"index.docker.io/", "docker.io/", "library/"}) {
    if (name.starts_with(prefix)) name.erase(0, prefix.size());
  }
  if (const std::size_t at = name.find('@'); at != name.npos)
    return repository_of(name) + name.substr(at);
  return repository_of(name) == name ? name + ":latest" : name;
}

Result<Json> find_image(const Scope& scope, const std::string& name) {
  if (name.empty() || name.size() > 500)
    return Error{Errc::invalid_argument, "the name of an image has 1 to 500 characters"};
  auto image = read_record(scope, image_records + familiar_image_name(name));
  if (!image || !image->is_null()) return image;
  if (is_native_image(name)) return pull_image(scope, name, {}, {});
  const auto images = stored_images(scope);
  if (!images) return images.error();
  return select_image(*images, name);
}

Result<Json> find_held_image(const Scope& scope, const std::string& name) {
  auto image = read_record(scope, image_records + familiar_image_name(name));
  if (image && field_in(*image, "held") != true) return Json();
  return image;
}

Routes image_routes() {
  return {{"GET", "/images/json", get_images},
          {"GET", "/images/*/json", get_image},
          {"GET", "/distribution/*/json", get_distribution},
          {"POST", "/images/create", post_image},
          {"POST", "/images/prune", prune_images},
          {"POST", "/images/*/tag", tag_image},
          {"DELETE", "/images/*", delete_image}};
}

}  // namespace cluster::docker
