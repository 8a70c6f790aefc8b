#include "master/controllers/images/image_resolver.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/wire/monitor_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "cluster/project_names.hpp"
#include "master/core.hpp"
#include "master/parts/secrets.hpp"
#include "master/service_rules/changes.hpp"

namespace cluster::services {
namespace {

constexpr std::size_t image_sources_max = 3;
// Agents give up after five seconds.
constexpr Duration resolve_time_max = std::chrono::milliseconds(5500);
constexpr Duration pin_interval = std::chrono::milliseconds(500);
constexpr Duration pin_pause_max = std::chrono::minutes(5);
constexpr std::size_t pins_examined_max = 50;  // Services in each interval.

template <class Body>
auto* deployment_in(Body& body) {
  auto* plan = body.template get_if<wire::PlanRequest>();
  return plan != nullptr && plan->deploy ? &*plan->deploy
                                         : body.template get_if<wire::DeployRequest>();
}

// A submitted job pins nothing, but needs the volumes of its image like a deployed one.
std::optional<wire::DeployRequest> lookup_for(const wire::AdminBody& body) {
  if (const wire::DeployRequest* deploy = deployment_in(body)) return *deploy;
  const auto* submit = body.get_if<wire::SubmitJobRequest>();
  if (submit == nullptr || submit->job.kind != JobKind::service) return std::nullopt;
  wire::DeployRequest request{
      .job = submit->job, .settings = {}, .image_volumes = submit->image_volumes};
  request.settings.pin_images = false;
  return request;
}

// Marathon and ECS accept a service whose image cannot be pulled yet. These notes mark theirs.
bool may_lack_images(const ServiceSettings& settings) {
  const auto& notes = settings.notes;
  return notes.contains("marathon") || notes.contains("marathon.pod") || notes.contains("ecs");
}

void add_found(const VersionImages& found, wire::AdminBody& body) {
  if (auto* submit = body.get_if<wire::SubmitJobRequest>()) {
    submit->image_volumes = found.volumes;
    return;
  }
  wire::DeployRequest& deploy = *deployment_in(body);
  const bool accepts_unchecked = deploy.is_forced || body.is<wire::PlanRequest>();
  for (const auto& pin : found.pins) {
    if (pin.second != digest_unchecked || !accepts_unchecked) deploy.images.insert(pin);
  }
  if (!accepts_unchecked && !may_lack_images(deploy.settings)) {
    for (const std::string& image : found.failed) deploy.images.emplace(image, digest_unchecked);
  }
  deploy.images = kept_images(deploy.job.stages.front().settings, deploy.images);
  deploy.image_problem = found.problem;
  deploy.is_image_missing = found.is_missing;
  if (deploy.image_volumes.empty()) deploy.image_volumes = found.volumes;
}

bool resolves_images(const AgentId& agent, const master::Core& core) {
  return core.is_connected(agent) &&
         unmet_need({std::string(feature_image_digests)}, core.features(agent).get()).empty();
}

std::vector<std::string> images_to_pin(const wire::DeployRequest& deploy) {
  if (!deploy.settings.pin_images) return {};
  return unpinned_images(deploy.job.stages.front().settings, deploy.images);
}

// Returns the image whose volumes must be looked up, or "".
std::string image_with_volumes(const wire::DeployRequest& deploy) {
  const TaskSettings& tasks = deploy.job.stages.front().settings;
  if (!tasks.image_volumes || !deploy.image_volumes.empty()) return {};
  TaskSettings pinned{.image = tasks.image};
  apply_pins(pinned, deploy.images, {});
  return pinned.image;
}

// Agents that were not asked may have other files and credentials.
bool is_image_missing(const std::string& image, const std::vector<Result<std::string>>& answers,
                      bool asks_all) {
  return !answers.empty() && std::ranges::all_of(answers, [&](const Result<std::string>& answer) {
    if (answer) return false;
    const Errc code = answer.error().code;
    return asks_all ? code == Errc::not_found || code == Errc::permission
                    : code == Errc::not_found && !is_local_image(image);
  });
}

}  // namespace

ImageResolver::ImageResolver(master::ControllerContext& context)
    : context_(context), state_(context.state) {
  context.keys.limit_held(pins_examined_max);
  context.follow(documents::services.prefix);
}

ImageResolver::~ImageResolver() {
  for (auto& [key, all] : waiting_) {
    for (Waiting& one : all) context_.host.post([left = std::move(one)] { left.done(left.body); });
  }
}

bool ImageResolver::is_needed(const wire::AdminBody& body) const {
  const auto deploy = lookup_for(body);
  return deploy && deploy->job.kind == JobKind::service && deploy->job.stages.size() == 1 &&
         (!images_to_pin(*deploy).empty() || !image_with_volumes(*deploy).empty()) &&
         problem_of(deploy->job.stages.front().settings).empty();
}

void ImageResolver::resolve(wire::AdminBody body, const master::Core& core,
                            std::function<void(wire::AdminBody)> done) {
  const wire::DeployRequest wanted = *lookup_for(body);
  const auto images = images_to_pin(wanted);
  const std::string with_volumes = image_with_volumes(wanted);
  // Admission has checked this name. That of a submitted job is free text.
  const std::string project(
      project_of_name(deployment_in(body) != nullptr ? wanted.job.name : wanted.job.id.value()));
  const auto sources = sources_for(wanted.job, project, core);
  // A client may repeat its request, which must not restart the wait.
  std::vector<std::string> key = images;
  key.push_back(wanted.job.name);
  key.push_back(with_volumes);
  key.push_back(project);
  key.push_back(role_of(wanted.job));
  if (!waiting_.contains(key)) {
    ask(images, with_volumes, sources, [this, key](const VersionImages& found) {
      const auto all = waiting_.extract(key);
      for (Waiting& one : all.mapped()) {
        add_found(found, one.body);
        one.done(std::move(one.body));
      }
    });
  }
  waiting_[key].push_back({std::move(body), std::move(done)});
}

std::vector<ImageResolver::Source> ImageResolver::running_instances(
    const JobRecord& job, const master::Core& core) const {
  constexpr std::size_t looked_at_max = 100;
  std::vector<Source> sources;
  std::size_t looked_at = 0;
  for (const JobTask& instance : job.tasks.front()) {
    if (instance.state != JobTask::State::launched) continue;
    if (++looked_at > looked_at_max || sources.size() == image_sources_max) break;
    const TaskRecord* task = state_.find(TaskKey{jobs_framework(), instance.task});
    const AgentRecord* agent = task == nullptr ? nullptr : state_.find(task->agent);
    if (agent == nullptr || !resolves_images(task->agent, core)) continue;
    if (core.status_of(*task).state != TaskState::running) continue;
    sources.push_back(
        {.agent = {task->agent, agent->endpoint},
         .task = instance.task.value(),
         .credentials = master::registry_credentials_for(
             core.parts(), task->agent, project_of_name(job.spec.id.value()), role_of(job.spec))});
  }
  return sources;
}

// Agents that run the service come first, because others may lack its credentials or files.
std::vector<ImageResolver::Source> ImageResolver::sources_for(const JobSpec& wanted,
                                                              const std::string& project,
                                                              const master::Core& core) const {
  std::vector<Source> sources;
  const auto add = [&](const admin::AgentTarget& agent) {
    if (std::ranges::count(sources, agent, &Source::agent) == 0)
      sources.push_back({.agent = agent,
                         .credentials = master::registry_credentials_for(
                             core.parts(), agent.id, project, role_of(wanted))});
  };
  const ServiceRecord* known = documents::services.find(state_, wanted.name).understood();
  const ServiceVersion* version = known != nullptr ? find_version(*known, known->current) : nullptr;
  if (const JobRecord* job = version == nullptr ? nullptr : state_.find(JobId(version->job))) {
    for (const Source& source : running_instances(*job, core)) add(source.agent);
  }
  for (const auto& [id, agent] : state_.agents()) {
    if (sources.size() == image_sources_max) break;
    if (resolves_images(id, core)) add({id, agent.endpoint});
  }
  return sources;
}

void ImageResolver::ask(const std::vector<std::string>& images, const std::string& with_volumes,
                        const std::vector<Source>& sources, OnImages done) {
  struct Lookup {
    std::map<std::string, std::vector<Result<std::string>>> answers;
    std::string volumes = "unknown";
    std::size_t open = 1;
    OnImages done;
  };
  const auto lookup = std::make_shared<Lookup>();
  lookup->done = std::move(done);
  const auto count_down = [lookup, asks_all = sources.size() == state_.agents().size()] {
    if (--lookup->open > 0) return;
    VersionImages found{.volumes = lookup->volumes};
    for (const auto& [image, answers] : lookup->answers) {
      const auto digest = agreed_digest(answers);
      if (!digest) {
        if (digest.error().code == Errc::conflict) found.pins[image] = digest_unchecked;
        // A large archive may never be read in time, and a pool may not have any agent yet.
        if (!answers.empty() && !is_local_image(image)) found.failed.push_back(image);
        if (found.is_missing) continue;
        found.problem = "cannot look up the image " + image + ": " + digest.error().context;
        found.is_missing = is_image_missing(image, answers, asks_all);
        if (found.is_missing) found.problem += "; check its name and your access to it";
        continue;
      }
      found.pins[image] = *digest;
      if (*digest == digest_varies && !found.is_missing) {
        found.problem = "the image " + image + " differs between agents, so it is not pinned";
      }
    }
    lookup->done(found);
  };
  const auto send = [&](const Source& source, const std::string& image, bool lists_volumes) {
    ++lookup->open;
    const wire::ResolveImage request{.image = image,
                                     .task = source.task,
                                     .credentials = source.credentials,
                                     .lists_volumes = lists_volumes};
    context_.surroundings.ask_agent(
        {.body = request, .timeout = resolve_time_max, .agent = source.agent},
        context_.guard(
            [lookup, image, lists_volumes, count_down](const Result<wire::AdminBody>& body) {
              const auto answer = admin::expect<wire::ImageDigest>(body);
              const auto text = answer ? Result<std::string>(answer->digest) : answer.error();
              if (!lists_volumes) lookup->answers[image].push_back(text);
              if (lists_volumes && text && !text->empty()) lookup->volumes = *text;
              count_down();
            }));
  };
  for (const std::string& image : images) {
    lookup->answers.try_emplace(image);
    for (const Source& source : sources) send(source, image, false);
  }
  if (!with_volumes.empty() && !sources.empty()) send(sources.front(), with_volumes, true);
  context_.host.post(context_.guard(count_down));
}

void ImageResolver::reconcile(const std::string& service, const master::ControllerTurn& turn) {
  const Time now = turn.at.now;
  const std::uint64_t revision = documents::services.find(state_, service).revision();
  Retry& retry = unpinned_[service];
  if (retry.revision != revision) {
    retry = {.revision = revision,
             .due = std::min(retry.due, now + pin_interval),
             .pause = pin_interval};
  }
  if (revision == 0 || (retry.due <= now && !examine(service, retry, turn.master))) {
    unpinned_.erase(service);
    return;
  }
  context_.keys.wake(service, retry.due);
}

bool ImageResolver::examine(const std::string& service, Retry& retry, const master::Core& core) {
  const ServiceRecord* known = documents::services.find(state_, service).understood();
  if (known == nullptr || known->is_stopping) return false;
  bool is_open = false;
  for (const Goal& goal : goals_of(*known)) {
    const ServiceVersion* version = find_version(*known, goal.version);
    const JobRecord* job = version == nullptr ? nullptr : state_.find(JobId(version->job));
    if (job == nullptr || goal.count == 0 || !version->settings.pin_images) continue;
    const auto images = unpinned_images(job->spec.stages.front().settings, version->images);
    if (images.empty()) continue;
    is_open = true;
    const auto sources = running_instances(*job, core);
    if (sources.empty()) continue;
    retry.pause = std::min(2 * retry.pause, pin_pause_max);
    context_.keys.hold(service);
    ask(images, "", sources, [this, service, id = version->job](const VersionImages& found) {
      if (!found.pins.empty()) store(service, id, found.pins);
      context_.keys.release(service);
    });
  }
  const auto intervals = static_cast<int>(unpinned_.size() / pins_examined_max);
  retry.due = context_.host.now() + std::max(retry.pause, intervals * pin_interval);
  return is_open;
}

// If the record changes meanwhile, the proposal is refused and the service is examined again.
void ImageResolver::store(const std::string& service, const std::string& job,
                          const ImagePins& pins) {
  const auto add_pins = [&](ServiceRecord& record) {
    const auto version = std::ranges::find(record.versions, job, &ServiceVersion::job);
    if (version == record.versions.end() || !version->settings.pin_images) return;
    const std::size_t before = version->images.size();
    version->images.insert(pins.begin(), pins.end());  // A digest is never replaced.
    if (version->images.size() > before) version->image_problem.clear();
  };
  if (auto command =
          documents::services.update(state_, service, add_pins, context_.host.wall_now()))
    context_.commit(service, *std::move(command));
}

}  // namespace cluster::services
