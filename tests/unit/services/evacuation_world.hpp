// A `ServiceWorld` whose agents have disks. Every task writes to its volumes in every step, and the
// test fails if one does not find all earlier writes. Commits and requests take a random time.
#pragma once

#include <deque>

#include "api/model/evacuation.hpp"
#include "api/model/project_scope.hpp"
#include "master/jobs/colocations.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::services {

struct EvacuationWorld : ServiceWorld {
  struct Files {
    VolumeIdentity identity{};
    std::uint64_t writes = 0;
  };
  struct Arrival {
    std::uint64_t move = 0;
    wire::VolumeAction reached = wire::VolumeAction::fetch;
    std::optional<std::uint64_t> writes{};
  };

  // Only the agent a0 is in service at first.
  explicit EvacuationWorld(std::uint64_t seed = 1) : ServiceWorld(seed) {
    apply(BeginTerm{.term = 1, .leader = NodeId(1), .cluster = ClusterUid(1)});
    for (const char* agent : {"a1", "a2", "a3"}) drain(agent);
    before_apply = [this](ClusterCommand& command) {
      if (const auto* launched = std::get_if<LaunchTask>(&command)) prepare(launched->task);
      const auto* document = std::get_if<SetDocument>(&command);
      if (document != nullptr && agent_of_evacuation(document->name))
        history.append(document->name).append(document->value.view()).append("\n");
    };
  }

  // A volume whose name begins with "shared" may have several writers.
  static JobSpec user(const std::string& name, const std::vector<std::string>& volumes,
                      const std::string& group = "", const std::string& project = "") {
    JobSpec made = job(name, "one", 1);
    TaskSettings& settings = made.stages.front().settings;
    for (const std::string& volume : volumes) {
      settings.volumes.push_back({.kind = VolumeKind::persistent,
                                  .source = volume,
                                  .target = "/" + volume,
                                  .shared = volume.starts_with("shared")});
    }
    if (!group.empty()) join_colocation_group(settings, group);
    return qualified(std::move(made), project).value();
  }
  void start(const JobSpec& spec, const ServiceSettings& settings = {}) {
    REQUIRE(deploy(spec, settings) == "");
    pass(30);
  }
  void start_batch(JobSpec spec) {
    spec.id = JobId(spec.name);
    spec.kind = JobKind::batch;
    spec.stages.front().attempts_max = 100;
    REQUIRE(master::result_of(apply(SubmitJob{spec, wall})));
    pass(5);
  }
  void evacuate(const std::string& agent, const char* how = evacuated_by_operator) {
    apply(LabelAgent{AgentId(agent), {.labels = {{evacuation_label, how}}}});
    drain(agent);
  }
  void activate(const std::string& agent) {
    apply(SetService{AgentId(agent), AgentRecord::Service::active, wall});
  }
  // Requests of the old leader still arrive, and some of its proposals are committed.
  void fail_over() {
    proposals.erase(proposals.begin() + static_cast<long>(random.below(proposals.size() + 1)),
                    proposals.end());
    for (const auto& one : std::exchange(proposals, {})) apply(one.command);
    for (auto& [request, is_awaited] : requests) is_awaited = false;
    lead();
  }

  std::vector<VolumeSet> sets(const std::string& agent = "a0") const {
    const EvacuationRecord* found = homes.evacuations().find(AgentId(agent));
    return found == nullptr ? std::vector<VolumeSet>() : found->sets;
  }
  std::set<std::string> live_on(const std::string& agent) {
    std::set<std::string> names;
    for (const auto& [name, files] : disks[agent]) {
      if (files.identity.superseded_by == 0) names.insert(name);
    }
    return names;
  }
  bool is_up(const AgentId& agent) const {
    return !silent.contains(agent) && state.find(agent)->state == AgentRecord::State::registered;
  }
  void pass(int steps) {
    for (int i = 0; i < steps; ++i) tick();
  }
  void pass_until(VolumeSetStep wanted) {
    for (int i = 0; sets().empty() || sets().front().step != wanted; ++i) {
      REQUIRE(i < 500);
      tick();
    }
  }

  void tick() {
    send_reports();
    report_connections();
    ServiceEffects effects;
    const auto status = [this](const TaskRecord& task) {
      return is_up(task.agent) ? std::optional(status_of(task)) : std::nullopt;
    };
    if (keys.deadline() <= now) {
      keys.run_due({now, wall}, [&](const std::string& key) {
        core->reconcile(key, {now, wall}, status, [this](const AgentId& id) { return is_up(id); },
                        effects, {.volumes = &reports});
      });
    }
    proposals.insert(proposals.end(), effects.proposals.begin(), effects.proposals.end());
    for (; !proposals.empty() && random.chance(5, 6); proposals.pop_front()) {
      const auto& [service, command] = proposals.front();
      core->on_result(now, service, master::result_of(apply(command)));
    }
    for (const VolumeRequest& one : effects.volume_requests) requests.emplace_back(one, true);
    std::erase_if(requests, [&](const auto& one) {
      if (!random.chance(1, one.second ? 2 : 40)) return false;
      const auto answer = serve(one.first);
      if (one.second) core->on_volume_answer(now, one.first, answer);
      return true;
    });
    run_tasks();
    write();
    now += std::chrono::milliseconds(100);
    wall += std::chrono::milliseconds(100);
  }

  // Does what the job scheduler and the agent do before a task starts.
  void prepare(const TaskRecord& task) {
    const JobSpec spec = state.find(task.job->job)->spec;
    const std::uint32_t index = task.job->index;
    if (auto group = jobs::record_group_home(state, spec.stages.front().settings, task.agent))
      apply(*group);
    if (auto missing = homes.missing_on(task.agent, spec, index); !missing.empty())
      apply(homes.add(spec.service, missing));
    auto& disk = disks[task.agent.value()];
    mounts[task.key.task] = jobs::ties_of(spec, 0, index).volumes;
    for (const std::string& name : mounts[task.key.task]) {
      VolumeClaim claim{.role = "*"};
      if (const VolumeHome* home = find_home(homes.of(spec.service).volumes, index, name))
        claim = claim_of(*home, {}, "*", {});
      claim.creator = spec.service.empty() ? spec.id.value() : spec.service;
      const bool exists = disk.contains(name);
      const auto admitted = admit_claim(name, claim, {disk[name].identity, exists});
      if (!admitted) FAIL(name << ": " << admitted.error().context);
      disk[name].identity = admitted->identity;
      if (admitted->identity.id.empty()) disk[name].identity.id = std::to_string(random.next());
    }
  }

  void write() {
    std::set<std::string> written;
    for (const auto& [task, process] : running) {
      for (const std::string& name : mounts[task]) {
        Files& files = disks[process.agent.value()][name];
        const std::string key = are_names_unique ? name : files.identity.id;
        if (!written.insert(key).second && name.find("shared") == name.npos)
          FAIL(name << " has two writers");
        if (files.writes++ != acknowledged[key]++)
          FAIL(task.value() << " misses writes to " << name << " on " << process.agent.value());
      }
    }
  }

  void send_reports() {
    for (const auto& [id, agent] : state.agents()) {
      VolumeReport next;
      for (const auto& [name, files] : disks[id.value()])
        next.copies[name] = {files.identity, true};
      const VolumeReport* known = reports.of(id);
      if (!is_up(id)) {
        reports.remove(id);
      } else if (known == nullptr || (*known != next && random.chance(1, 2))) {
        reports.set(id, to_json(next));
        core->on_volumes(now, id, {});
      }
    }
  }

  // Unlike a real source, this one also serves the last copy while tasks write.
  Result<wire::VolumeProgress> serve(const VolumeRequest& request) {
    using enum wire::VolumeAction;
    const wire::ChangeVolume& asked = request.change;
    const wire::VolumeProgress done{.is_done = true};
    if (!is_up(request.agent) || (asked.action < adopt && !is_up(AgentId(asked.other_agent))))
      return Error{Errc::unreachable, "no answer"};
    if (auto forced = on_volume(request); !forced || !forced->is_done) return forced;
    auto& disk = disks[request.agent.value()];
    Arrival& arrival = arrivals[{request.agent.value(), asked.name}];
    if (asked.action == supersede) {
      if (!disk.contains(asked.name)) return Error{Errc::not_found, "no such volume"};
      cluster::supersede(disk.at(asked.name).identity, asked.move);
      return done;
    }
    if (asked.move > arrival.move) arrival = {.move = asked.move};
    if (asked.move < arrival.move || (arrival.reached == discard && asked.action != discard))
      return Error{Errc::cancelled, "the move is over"};
    if (asked.action == identify) {
      cluster::identify(disk.at(asked.name).identity, parse_volume_identity(asked.other).value());
      return done;
    }
    if (asked.action < adopt && arrival.reached == fetch)
      arrival.writes = disks[asked.other_agent].at(asked.name).writes;
    if (asked.action == adopt && arrival.reached != adopt) {
      Files& files = disk[asked.name];
      files = {{.superseded_by = files.identity.superseded_by}, arrival.writes.value()};
    }
    if (asked.action >= adopt) arrival.writes.reset();
    arrival.reached = std::max(arrival.reached, asked.action);
    return done;
  }

  const jobs::Homes homes{state};
  master::VolumeReports reports;
  std::map<std::string, std::map<std::string, Files>> disks;        // By agent and volume.
  std::map<std::pair<std::string, std::string>, Arrival> arrivals;  // The same.
  std::map<TaskId, std::vector<std::string>> mounts;
  std::map<std::string, std::uint64_t> acknowledged;
  std::string history;           // It has every version of the lists, to explain a failure.
  bool are_names_unique = true;  // False: agents may have different volumes of one name.
  std::deque<ServiceEffects::Proposal> proposals;
  std::vector<std::pair<VolumeRequest, bool>> requests;  // False: nobody awaits the answer.
};

}  // namespace cluster::services
