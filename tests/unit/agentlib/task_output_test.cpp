// Tests the output files of real tasks.
#include "agentlib/process/log_reader.hpp"
#include "agentlib/process/output_holds.hpp"
#include "agentlib/process/output_parts.hpp"
#include "tests/unit/agentlib/launcher_world.hpp"

using namespace agent_test;

TEST_CASE("opening /dev/stdout or /dev/stderr keeps the output that was there",
          "[agentlib][process]") {
  LauncherWorld world;
  world.open();
  world.launch(shell_task("t",
                          "echo one; echo two >/dev/stdout; echo three; "
                          "echo first >&2; echo x | tee /dev/stderr; echo last >&2"));
  REQUIRE(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == "one\ntwo\nthree\nx\n");
  CHECK(world.output("t", "stderr") == "first\nx\nlast\n");
}

TEST_CASE("output keeps its offsets when a task truncates or extends its output file by name",
          "[agentlib][process]") {
  LauncherWorld world;
  world.open();
  world.launch(shell_task("t",
                          "echo 'a long first line'; until [ -s stdout ]; do sleep 0.01; done; "
                          "echo two >>stdout; echo three; "
                          "until grep -q three stdout; do sleep 0.01; done; : >stdout; echo four"));
  REQUIRE(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  const std::string sandbox = sandbox_directory(world.path(), key_of("t"));
  const std::uint64_t before = std::string("a long first line\ntwo\nthree\n").size();
  // A reader who has read everything so far continues with the new output.
  auto rest = read_log(sandbox, "stdout", before, 1000);
  REQUIRE(rest);
  CHECK(rest->offset >= before);
  CHECK(rest->data == Bytes("four\n"));
}

TEST_CASE("a task waits for its reader until the reader's hold expires", "[agentlib][process]") {
  LauncherWorld world;
  world.output_bytes_max = 1 << 20;
  world.open();
  world.launch(shell_task("t", "until [ -e go ]; do sleep 0.01; done; head -c 20000000 /dev/zero"));
  const std::string sandbox = sandbox_directory(world.path(), key_of("t"));
  REQUIRE(eventually([&] { return std::filesystem::exists(sandbox + "/stdout"); }));

  hold_output(sandbox, "stdout", {.reader = 1}, HoldTime::clock::now());
  std::filesystem::create_directory(sandbox + "/go");
  REQUIRE(eventually([&] { return list_output_parts(sandbox, "stdout").size() >= 4; }));
  CHECK(read_log(sandbox, "stdout", 0, 1).value().offset == 0);

  hold_output(sandbox, "stdout", {.reader = 1}, HoldTime::clock::now() - output_hold_time);
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(list_output_parts(sandbox, "stdout").size() == 3);
}

TEST_CASE("a hold from before a reboot has expired", "[agentlib][process]") {
  const TestDirectory directory;
  const std::string sandbox = directory.path() + "/sandbox";
  const HoldTime before_reboot(std::chrono::hours(100));

  hold_output(sandbox, "stdout", {.reader = 1, .offset = 7}, before_reboot);

  CHECK(held_output_offset(sandbox, "stdout", before_reboot) == 7u);
  CHECK_FALSE(held_output_offset(sandbox, "stdout", HoldTime(std::chrono::minutes(1))));
}

TEST_CASE("the last output of a task is there when its end is told", "[agentlib][process]") {
  LauncherWorld world;
  world.open();
  world.launch(shell_task("t", counting_command + "; kill -9 $$"));
  REQUIRE(world.await_end("t") == TaskEnd{.exit = TaskExit{.signal = SIGKILL}});
  CHECK(world.output("t") == counted(0, counting_size));
}

TEST_CASE("a task that writes more than the limit keeps its newest output, while it runs and after",
          "[agentlib][process]") {
  LauncherWorld world;
  world.output_bytes_max = 1 << 20;
  world.open();
  const std::string wait = "; while [ ! -e go ]; do sleep 0.02; done; ";
  world.launch(shell_task("t", counting_command + wait + counting_command + " >&2"));
  const std::string sandbox = sandbox_directory(world.path(), key_of("t"));
  const auto written = [&](const char* file) {
    return find_log_start(sandbox, file, {.only_new = true});
  };
  const auto kept = [&](const char* file) {
    std::uint64_t bytes = std::filesystem::file_size(sandbox + "/" + file);
    for (const OutputPart& part : list_output_parts(sandbox, file)) bytes += part.end - part.begin;
    return bytes;
  };
  REQUIRE(eventually([&] { return written("stdout") == counting_size; }));

  CHECK(kept("stdout") <= 1 << 20);
  auto first = read_log(sandbox, "stdout", 0, 1000);
  REQUIRE(first);
  CHECK(first->offset > 0);
  CHECK(first->offset <= counting_size - (1 << 19));
  CHECK(first->data == Bytes(ByteView(counted(first->offset, 1000))));
  auto newest = read_log(sandbox, "stdout", counting_size - 8, 1000);
  REQUIRE(newest);
  CHECK(newest->offset == counting_size - 8);
  CHECK(newest->data == Bytes(ByteView("0393215\n")));
  CHECK(newest->reached_end);

  std::ofstream(sandbox + "/go").put('\n');
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  // The last output was processed before the task's end was reported.
  CHECK(written("stderr") == counting_size);
  CHECK(kept("stderr") <= 1 << 20);
}

TEST_CASE("without a limit all output is kept", "[agentlib][process]") {
  LauncherWorld world;
  world.output_bytes_max = 0;
  world.open();
  world.launch(shell_task("t", counting_command));
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == counted(0, counting_size));
}
