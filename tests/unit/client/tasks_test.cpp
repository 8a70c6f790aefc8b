#include <csignal>

#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster::test {
namespace {

using namespace std::chrono_literals;

JobSpec shell_job(const std::string& name, const std::string& shell, const std::string& more = "") {
  return value_of(JobSpec::parse("name = '" + name + "'\ncpus = 0.1\nmem = 64\nshell = '" + shell +
                                 "'\n" + more));
}

LogEvent next_output(Stream<LogEvent>& logs) {
  for (;;) {
    const auto event = value_of(logs.next());
    REQUIRE(event.has_value());
    if (event->kind == LogEventKind::output) return *event;
  }
}

std::string remaining_output(Stream<LogEvent> logs) {
  std::string text;
  while (const auto event = value_of(logs.next())) text += event->data.view();
  return text;
}

void check_one_shot_exec(const Client& client) {
  const Bytes input(std::string(5 << 20, 'x'));
  const ExecResult result =
      value_of(client.exec_api().run("box", {"sh", "-c", "cat; echo $A >&2; exit 3"},
                                     {.input = input, .environment = {{"A", "b"}}}));
  CHECK((result.output == input));
  CHECK(result.error.view() == "b\n");
  CHECK(result.exit.code == 3);
  CHECK(value_of(client.exec_api().run("box", {"true"}, {.input = input})).exit.code == 0);
  CHECK(error_of(client.exec_api().run("box", {"/no/such"})).code == Errc::failed);
  CHECK(error_of(client.exec_api().run("box", {})).code == Errc::invalid_argument);
  CHECK(error_of(client.exec_api().run("box", {"yes"}, {.output_size_max = 1000})).code ==
        Errc::too_large);
}

void check_cancelled_exec(const Client& client) {
  std::stop_source stop;
  auto hanging = client.with({.cancel = stop.get_token()})
                     .exec_api()
                     .run("box", {"sh", "-c", "echo $$ >pid; exec sleep 999"});
  value_of(client.exec_api().run("box", {"sh", "-c", "until test -s pid; do sleep 0.02; done"}));
  stop.request_stop();
  const auto hanging_result = error_of(std::move(hanging));
  CHECK(hanging_result.code == Errc::cancelled);
  value_of(
      client.exec_api().run("box", {"sh", "-c", "while kill -0 $(cat pid); do sleep 0.02; done"}));
}

void check_exec_session(const Client& client) {
  const ExecSession session =
      value_of(client.exec_api().start("box", {"sh", "-c", "head -n 1; exec sleep 999"}));
  CHECK(error_of(client.with({.timeout = 50ms}).exec_api().output(session).next()).code ==
        Errc::timed_out);
  auto first = client.exec_api().write(session, Bytes("a"));
  value_of(client.exec_api().write(session, Bytes("b\n")));
  value_of(std::move(first));
  auto output = client.exec_api().output(session);
  CHECK(value_of(output.next()).value().output.view() == "ab\n");
  CHECK(error_of(client.exec_api().signal(session, 300)).code == Errc::invalid_argument);
  value_of(client.exec_api().signal(session, SIGTERM));
  CHECK(value_of(output.next()).value().exit.value().signal == SIGTERM);
  CHECK_FALSE(value_of(output.next()).has_value());
  CHECK(error_of(client.exec_api().write(session, Bytes("c"))).code == Errc::closed);
  value_of(client.exec_api().close(session));
}

void check_attach(const Client& client) {
  CHECK(error_of(client.exec_api().attach("box")).code == Errc::invalid_argument);
  JobSpec spec = shell_job("count", "wc -c");
  spec.stages[0].settings.standard_input = StandardInput::client;
  const JobHandle job = value_of(client.job_api().submit(spec));
  const ExecSession session = value_of(client.exec_api().attach(job.id));
  value_of(client.exec_api().write(session, Bytes("abc")));
  value_of(client.exec_api().close_input(session));
  CHECK(remaining_output(client.task_api().logs(job.id, {.follow = true})) == "3\n");
}

TEST_CASE("a client runs commands in a task, reads its files, measures and kills it", "[tasks]") {
  EmbeddedCluster nodes;
  const Client client = nodes.connect().with({.timeout = 40s});
  value_of(client.job_api().submit(
      shell_job("box", "mkdir d; echo hello >d/f; echo up; exec sleep 999")));
  auto logs = client.task_api().logs("box", {.follow = true});
  const std::string id = next_output(logs).task;
  while (value_of(client.task_api().get("box")).info.state != TaskState::running) {
  }

  check_one_shot_exec(client);
  check_cancelled_exec(client);
  check_exec_session(client);
  check_attach(client);

  CHECK(value_of(client.monitoring_api().usage({.job = "box"})).agents.at(0).tasks.size() == 1);
  CHECK(value_of(client.task_api().wait(value_of(client.task_api().kill(id)))).state ==
        TaskState::killed);
  CHECK(value_of(client.task_api().files(id, "d")).at(0).size == 6);
  auto file = client.task_api().read_file(id, "d/f", {.offset = 1, .size_max = 3});
  CHECK(value_of(file.next()).value().view() == "ell");
  CHECK_FALSE(value_of(file.next()).has_value());
  CHECK(error_of(client.task_api().logs("nothing").next()).code == Errc::not_found);
}

TEST_CASE("logs follow a schedule's run through a failover and a retry", "[tasks][logs]") {
  EmbeddedCluster nodes(3);
  const Client client = nodes.connect().with({.timeout = 60s});
  value_of(client.schedule_api().set(
      shell_job("report",
                "echo $CLUSTER_ATTEMPT; test $CLUSTER_ATTEMPT = 2 && exit; "
                "until test -e go; do sleep 0.02; done; echo late; exit 1",
                "attempts = 2\nschedule = '0 2 29 2 *'")));
  CHECK(error_of(client.task_api().logs("report").next()).code == Errc::not_found);
  auto logs = client.task_api().logs("report", {.follow = true});
  auto opened = logs.next();
  value_of(client.schedule_api().run("report"));
  value_of(std::move(opened));
  const LogEvent first = next_output(logs);
  CHECK(first.data.view() == "1\n");

  nodes.nodes[nodes.leader()].close();
  static_cast<void>(
      client.exec_api().run(first.task, {"touch", "go"}).get());  // It may end with the task.

  const auto logs_result = remaining_output(std::move(logs));
  CHECK(logs_result == "late\n2\n");
  CHECK(remaining_output(client.task_api().logs("report")) == "2\n");
  CHECK(remaining_output(client.task_api().logs("report", {.all_attempts = true})) ==
        "1\nlate\n2\n");
}

TEST_CASE("logs follow all instances of a service until it is removed", "[tasks][logs]") {
  EmbeddedCluster nodes;
  const Client client = nodes.connect().with({.timeout = 60s});
  auto logs = client.task_api().logs("web", {.follow = true});

  for (const std::string version : {"one", "two"}) {
    value_of(client.service_api().wait(value_of(client.service_api().deploy(
        shell_job("web", "echo " + version + "; exec sleep 999",
                  "kind = 'service'\ninstances = 2\ndeployment = { healthy_for = '100ms' }")))));
    const LogEvent a = next_output(logs);
    const LogEvent b = next_output(logs);
    CHECK(a.task != b.task);
    CHECK(a.data.view() == version + "\n");
    CHECK(b.data.view() == version + "\n");
  }

  value_of(client.service_api().remove("web"));
  const auto logs_result = remaining_output(std::move(logs));
  CHECK(logs_result.empty());
}

}  // namespace
}  // namespace cluster::test
