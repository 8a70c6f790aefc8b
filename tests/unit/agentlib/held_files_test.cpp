// Tests the files that an agent holds for jobs until the leader releases them.
#include <set>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/history/job_owner.hpp"
#include "agentlib/process/sandbox_keeper.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "api/model/job.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

struct HeldJobFiles {
  enum class End : std::uint8_t { output, failure, success };

  static TaskKey key(const std::string& job) {
    return {jobs_framework(), TaskId(job + ".main.0.1")};
  }
  void add(const std::string& job, End end, const std::string& role = "lab") {
    const std::string sandbox = sandbox_directory(directory.path(), key(job));
    std::filesystem::create_directories(sandbox);
    std::ofstream(sandbox + "/stderr") << "text";
    store_job_role(directory.path(), key(job), role);
    if (end == End::output) list_stage_outputs(task_directory(directory.path(), key(job)), {"x"});
    now += 1min;
    keeper.add(key(job), now, end == End::failure);
    keeper.collect(now);
  }
  bool has_output(const std::string& job) const {
    return !read_stage_outputs(task_directory(directory.path(), key(job))).empty();
  }
  bool has_log(const std::string& job) const {
    return std::filesystem::exists(output_directory(directory.path(), key(job)) + "/stderr");
  }

  TestDirectory directory;
  SandboxKeeper::Clock::time_point now = SandboxKeeper::Clock::now();
  SandboxKeeper keeper{directory.path(),
                       0,
                       24h,
                       SandboxKeeper::delete_now,
                       {.bytes_max = 1 << 20, .holds_jobs = true}};
};

}  // namespace

TEST_CASE("a job's files outlast any age and many later tasks until released", "[lifetime]") {
  HeldJobFiles files;
  files.add("model", HeldJobFiles::End::output);
  files.add("bad", HeldJobFiles::End::failure);
  for (int i = 0; i < 40; ++i) {
    const std::string job = "rule" + std::to_string(i);
    files.add(job, HeldJobFiles::End::success);
    files.keeper.release({HeldJobFiles::key(job).task});
  }
  files.keeper.collect(files.now + 1000 * 24h);
  CHECK(files.has_output("model"));
  CHECK(files.has_log("bad"));
  CHECK_FALSE(files.has_log("rule39"));

  const wire::JobFilesQuery held = files.keeper.next_held();
  files.keeper.release(held.outputs);
  files.keeper.release(held.logs);
  files.keeper.collect(files.now + 1000 * 24h);
  CHECK_FALSE(files.has_output("model"));
  CHECK_FALSE(files.has_log("bad"));
}

TEST_CASE("a full disk takes the outputs of the largest role first", "[lifetime]") {
  HeldJobFiles files;
  files.add("model", HeldJobFiles::End::output);
  files.add("bad", HeldJobFiles::End::failure);
  for (const std::string job : {"a", "b", "c", "d"})
    files.add(job, HeldJobFiles::End::output, "flood/" + job);

  files.keeper.make_room(files.now + 1h, [&] { return !files.has_output("b"); });
  CHECK_FALSE(files.has_output("a"));
  CHECK(files.has_output("model"));
  CHECK(files.has_log("bad"));

  files.keeper.make_room(files.now + 1h, [] { return false; });
  CHECK(files.keeper.next_held() == wire::JobFilesQuery());
}

TEST_CASE("an agent asks about all held files in turn", "[lifetime]") {
  HeldJobFiles files;
  for (int i = 0; i < 510; ++i) files.add("j" + std::to_string(i), HeldJobFiles::End::output);
  std::set<TaskId> asked;
  for (const std::size_t expected : {500U, 510U}) {
    const wire::JobFilesQuery page = files.keeper.next_held();
    asked.insert(page.outputs.begin(), page.outputs.end());
    CHECK(asked.size() == expected);
  }
}
