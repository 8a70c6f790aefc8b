// The calls of `Client::job_api()`. Programs include cluster/client.hpp.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cluster/client/failures.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/job_search.hpp"
#include "cluster/client/jobs.hpp"
#include "cluster/client/options.hpp"
#include "cluster/client/plans.hpp"
#include "cluster/client/stream.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Jobs, with their results and outputs.
class Client::JobApi {
 public:
  explicit JobApi(Client client) : client_(std::move(client)) {}

  // Yields the qualified name of the service, job, schedule or task that a person means by `name`:
  // that in this client's project. A client without one prefers the default project, and else takes
  // the only project that has one; it fails if several have. Never use it to choose what to change.
  Op<std::string> resolve_name(std::string name) const;
  // Sends the spec's uploads and starts a job. Without `spec.id`, each call starts a new one.
  Op<JobHandle> submit(JobSpec spec, ChangeOptions options = {}) const;
  // Replaces these network settings of an active batch with one stage and the mode `cluster`. Its
  // tasks keep running, and their agents apply the change shortly after the call.
  Op<void> change_network(std::string id, JobNetwork network) const;
  // Lists the jobs that the masters store, the oldest first.
  Op<std::vector<JobInfo>> list() const;
  // Lists the jobs that match all filters. The leader sends only these.
  Op<JobSearch> search(JobSearchOptions options = {}) const;
  // Lists the job with this id, or else those with this name, the oldest first. Fails with
  // `not_found` if there is none.
  Op<std::vector<JobInfo>> find(std::string name) const;
  // Yields the job with this id, or else the latest one with this name.
  Op<JobInfo> get(std::string name, JobOptions options = {}) const;
  // Yields the spec of a job, of a version of a service ("web.2") or of a schedule, without an id
  // and with its service and schedule settings, so that it can be used again.
  Op<JobSpec> spec(std::string name) const;
  // Yields the job when it has ended; `state` and `exit_code` say how. A job of kind `service` is
  // also yielded once all its instances are launched. It keeps waiting while no master leads.
  Op<JobInfo> wait(JobHandle job) const;
  // Yields the job now and after changes, up to the state that `wait` yields. A large job is
  // yielded less often, about every 10 seconds with 10,000 stages, but its end is yielded at once.
  Stream<JobInfo> watch(std::string name) const;
  // Like `stop`, but skips the clean-up, or kills it if it runs. `id` may be a name.
  Op<JobHandle> abort(std::string id, ChangeOptions options = {}) const;
  // Kills the tasks of a job, unless it has ended. A name must not match several active jobs. A
  // batch that has begun then runs its clean-up: the stages with `when = "ended"`.
  Op<JobHandle> stop(std::string name, ChangeOptions options = {}) const;
  // Runs again what has not succeeded of an ended batch, and also `stage` with all stages after it.
  Op<JobHandle> retry(std::string name, StageOptions from = {}, ChangeOptions options = {}) const;
  // Like `retry`, with corrections and a choice of tasks. The stages after the chosen tasks run
  // again too; all other results stay. A changed spec needs the permissions of `submit`.
  Op<JobHandle> rerun(std::string name, RerunOptions rerun = {}, ChangeOptions options = {}) const;
  // Starts no more tasks of an active batch. Running tasks and time limits continue.
  Op<JobHandle> hold(std::string name, ChangeOptions options = {}) const;
  // Lets a held batch start tasks again.
  Op<JobHandle> resume(std::string name, ChangeOptions options = {}) const;
  // Sets `running_max` for one stage of an active batch, or for each that is no gang. 0 removes the
  // limit. Running tasks continue.
  Op<JobHandle> throttle(std::string name, std::uint32_t running_max, StageOptions of = {},
                         ChangeOptions options = {}) const;
  // Yields the skipped jobs that come after this one, also indirectly, and could still run because
  // it was retried. They are in the order of their submission.
  Op<std::vector<JobHandle>> skipped_followers(std::string name) const;
  // Retries each of `skipped_followers`, so that it waits for its turn. It may be repeated.
  Op<std::vector<FollowerRetry>> retry_followers(std::string name) const;
  // Yields the results of a batch's tasks: of one stage, or of all but those that handle failures.
  // Fails with `not_found` unless all of these tasks have succeeded.
  Op<JobResults> results(std::string job, ResultsOptions options = {}) const;
  // Downloads the outputs of a batch to `directory`/STAGE, which must not exist and appears only
  // when it is complete. An empty `directory` means the job's id.
  Op<std::vector<StageDownload>> download_outputs(std::string job, std::string directory,
                                                  OutputsOptions options = {}) const;
  // Says which tasks would start, stop or move if the spec were submitted or deployed.
  Op<ChangePlan> plan(JobSpec spec, PlanOptions options = {}) const;
  // Explains why a task, a job or a service does not run, and how clients reach a service.
  Op<Explanation> why(std::string name, WhyOptions options = {}) const;
  // Yields the failed tasks of a batch with their last lines, first those without attempts left.
  // For a service, it yields the latest failure of each current version. `name` may also be a task.
  Op<std::vector<FailedTask>> failures(std::string name, FailureOptions options = {}) const;

 private:
  Client client_;
};

inline Client::JobApi Client::job_api() const { return JobApi(*this); }

}  // namespace cluster
