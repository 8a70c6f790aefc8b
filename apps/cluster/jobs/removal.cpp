#include "jobs/removal.hpp"

#include <algorithm>
#include <cstdio>
#include <memory>

#include "client.hpp"
#include "cluster/client/json.hpp"
#include "text.hpp"

namespace cluster::app {

int remove_service(const Client& client, const std::string& name, bool waits, bool as_json,
                   const ChangeOptions& change) {
  const auto removal = client.service_api().remove(name, change).get();
  if (!removal) return fail(with_project_hint(client, name, removal.error()));
  if (waits) {
    if (const auto gone = client.service_api().wait(*removal).get(); !gone)
      return fail(gone.error());
  }
  if (as_json) {
    std::printf("%s\n", record_to_json(*removal, 2).c_str());
  } else {
    std::printf("%s service %s\n", waits ? "removed" : "removing", name.c_str());
  }
  complain("`cluster job " + shell_word(removal->service) + " --file` still prints its job file");
  return 0;
}

namespace {

void announce_cleanup(const Client& client, const std::string& id) {
  const auto job = client.job_api().get(id).get();
  if (!job || job->kind != JobKind::batch || !job->spec || is_terminal(job->state)) return;
  std::string names;
  for (std::size_t i = 0; i < job->stages.size(); ++i) {
    if (job->stages[i].outcome != StageOutcome::open) continue;
    names += (names.empty() ? "" : ", ") + job->stages[i].name;
  }
  if (names.empty()) return;
  complain("its clean-up still runs (" + names + "); `cluster kill --no-cleanup " + shell_word(id) +
           "` ends that too");
}

int stop_job_with(decltype(&Client::JobApi::stop) stop, const Client& client,
                  const std::string& name, bool waits, bool as_json, const ChangeOptions& change) {
  // With a key, the name may have meant another job than it does now.
  Result<std::vector<JobInfo>> jobs = std::vector<JobInfo>();
  if (change.idempotency_key.empty()) jobs = client.job_api().find(name).get();
  if (!jobs) return fail(jobs.error());
  const bool has_ended = !jobs->empty() && std::ranges::all_of(*jobs, [](const JobInfo& job) {
    return is_terminal(job.state);
  });
  const auto job = has_ended && !change.expected_revision
                       ? JobHandle{jobs->back().id}
                       : (client.job_api().*stop)(name, change).get();
  if (!job) return fail(job.error());
  const auto has_stages = [](const JobInfo& one) { return one.stages.size() > 1; };
  if (!has_ended && std::ranges::any_of(*jobs, has_stages)) announce_cleanup(client, job->id);
  int code = 0;
  if (waits && !has_ended) {
    const auto ended = client.job_api().wait(*job).get();
    if (!ended) return fail(ended.error());
    for (const StageInfo& stage : ended->stages) {
      if (ended->state != JobState::failed || stage.counts.failed == 0) continue;
      complain("stage " + stage.name + " has failed");
      code = 1;
    }
  }
  if (as_json) {
    std::printf("%s\n", record_to_json(*job, 2).c_str());
  } else if (has_ended) {
    std::printf("job %s has ended already: %s\n", job->id.c_str(),
                std::string(to_string(jobs->back().state)).c_str());
  } else {
    std::printf("%s job %s\n", waits ? "stopped" : "stopping", job->id.c_str());
  }
  return code;
}

}  // namespace

int stop_job(const Client& client, const std::string& name, bool waits, bool as_json,
             const ChangeOptions& change) {
  return stop_job_with(&Client::JobApi::stop, client, name, waits, as_json, change);
}

int abort_job(const Client& client, const std::string& name, bool waits, bool as_json,
              const ChangeOptions& change) {
  return stop_job_with(&Client::JobApi::abort, client, name, waits, as_json, change);
}

void add_removal(CliCommand kind, const std::string& help, const std::string& examples,
                 decltype(&stop_job) remove) {
  struct Options {
    ConnectOptions client;
    std::string name;
    ChangeOptions change;
    WaitOption wait;
    bool json = false;
  };
  const auto options = std::make_shared<Options>();
  const CliCommand command = kind.add("remove", help, [options, remove] {
    auto client = CliClient::open(options->client);
    if (!client) return fail(client.error());
    return remove((*client)->with({.timeout = options->wait.limit}), options->name,
                  options->wait.is_given, options->json, options->change);
  });
  command.option("name", options->name, "Its name").not_empty().required();
  command.wait(options->wait, "Return once its tasks have ended");
  command.json(options->json);
  add_change_options(command, options->change);
  add_client(command, options->client);
  command.footer("Examples:\n" + examples);
}

}  // namespace cluster::app
