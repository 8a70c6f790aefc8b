#include "client/jobs/job_outcome.hpp"

#include "api/lists/job_lists.hpp"
#include "tests/catch.hpp"

namespace cluster::calls {

TEST_CASE("the exit code of a job is its first failed task's, else its first that is not 0",
          "[client][jobs]") {
  JobRecord job;
  job.state = JobState::failed;
  job.tasks = {{JobTask{.exit = TaskExit{}}, JobTask{}, JobTask{.exit = TaskExit{.signal = 9}},
                JobTask{.exit = TaskExit{.code = 3}}}};
  CHECK(exit_code_of(job) == 137);

  job.tasks = {{JobTask{}, JobTask{.exit = TaskExit{.code = 3}}}};
  CHECK(exit_code_of(job) == 3);

  job.tasks = {{JobTask{}}};
  CHECK(exit_code_of(job) == 1);

  // The first task was killed because the second one had failed.
  job.tasks = {{JobTask{.exit = TaskExit{.signal = 15}},
                JobTask{.state = JobTask::State::failed, .exit = TaskExit{.code = 12}}}};
  CHECK(exit_code_of(job) == 12);

  job.state = JobState::succeeded;
  CHECK(exit_code_of(job) == 0);
}

TEST_CASE("progress names what there is and leaves out what there is not", "[client][jobs]") {
  JobRecord job;
  using State = JobTask::State;
  job.tasks = {{JobTask{.state = State::succeeded, .attempt = 2, .losses = 1},
                JobTask{.state = State::launched, .attempt = 1}, JobTask{}}};
  CHECK(progress_text(operators::info_of(job)) ==
        "1 of 3 tasks succeeded, 1 launched, 1 waiting; 1 loss");

  job.tasks = {{JobTask{.state = State::succeeded, .attempt = 1}}};
  CHECK(progress_text(operators::info_of(job)) == "1 of 1 task succeeded");
}

}  // namespace cluster::calls
