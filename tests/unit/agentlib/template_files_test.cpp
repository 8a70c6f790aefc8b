// Tests the configuration files that tasks get from templates, and their changes.
#include "agentlib/templates/template_files.hpp"

#include <signal.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <thread>

#include "agentlib/network/template_updater.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;
using Catch::Contains;

namespace {

wire::InstanceRow database(const std::string& task, const std::string& address, bool is_ready) {
  return {.service = "db",
          .task = task,
          .address = address,
          .ports = {{.name = "sql", .port = 31000, .service_port = 5432}},
          .is_ready = is_ready};
}

wire::InstanceRows change_to(std::vector<wire::InstanceRow> rows) {
  return {.rows = std::move(rows), .is_change = true, .changed = {"db"}};
}

struct TemplateWorld {
  explicit TemplateWorld(const ConfigTemplate& one) {
    spec.settings.templates = {one};
    for (const std::string& path : {run, sandbox}) std::filesystem::create_directories(path);
  }

  std::string make(const std::stop_token& cancel = {}) {
    const LaunchOrder order{.sandbox = sandbox,
                            .arguments = {"sh"},
                            .environment = {"A=1", "CLUSTER_SERVICE=ring", "CLUSTER_INSTANCES=2"}};
    const std::string services = service_files_directory(directory.path());
    auto made =
        make_template_files(run, {.order = order, .spec = spec, .services = services}, cancel);
    return made ? "" : made.error().context;
  }
  std::string file() const { return contents_of(templates_directory(run) + "/0"); }

  TestDirectory directory;
  std::string run = run_directory(directory.path(), key_of("t"));
  std::string sandbox = sandbox_directory(directory.path(), key_of("t"));
  TaskSpec spec = shell_task("t", "true");
  TemplateUpdater updater{directory.path(), Logger()};
};

// A shell that writes to a file when it gets SIGHUP.
class ListeningShell {
 public:
  explicit ListeningShell(const std::string& file) {
    const std::string script =
        "trap 'echo again >> " + file + "' HUP; while :; do sleep 0.02; done";
    pid_ = ::fork();
    if (pid_ == 0) {
      ::execl("/bin/sh", "sh", "-c", script.c_str(), nullptr);
      ::_exit(127);
    }
    REQUIRE(pid_ > 0);
  }
  ListeningShell(const ListeningShell&) = delete;
  ~ListeningShell() {
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
  }
  pid_t pid() const { return pid_; }

 private:
  pid_t pid_ = -1;
};

}  // namespace

TEST_CASE("a task's file has the instances of services, and follows them in place",
          "[agentlib][templates]") {
  TemplateWorld world({.path = "/etc/a",
                       .text = "{{env.A}}{{#services.db}} {{address}}:{{ports.sql}}{{/services.db}}"
                               "{{#instances.db}} {{name}}{{^last}},{{/last}}{{/instances.db}}"});
  world.updater.apply(
      {.rows = {database("b", "10.0.0.2", false), database("a", "10.0.0.1", true)}});
  REQUIRE(world.make() == "");
  CHECK(world.file() == "1 10.0.0.1:31000 a, b");
  struct stat before {};
  REQUIRE(::stat((templates_directory(world.run) + "/0").c_str(), &before) == 0);

  CHECK(world.updater.apply(change_to({database("b", "10.0.0.2", true)})));
  CHECK(world.file() == "1 10.0.0.2:31000 b");
  struct stat after {};
  REQUIRE(::stat((templates_directory(world.run) + "/0").c_str(), &after) == 0);
  CHECK(after.st_ino == before.st_ino);  // It is mounted.
  world.updater.apply(change_to({}));
  CHECK(world.file() == "1");
}

TEST_CASE("a template knows all members of its service, and may be a file of the sandbox",
          "[agentlib][templates]") {
  TemplateWorld world({.path = "/etc/a", .source = "a.tmpl"});
  CHECK_THAT(world.make(), Contains("/etc/a in a.tmpl: there is no such file"));
  std::ofstream(world.sandbox + "/a.tmpl")
      << "{{#members}}{{index}}@{{name}}{{^last}},{{/last}}{{/members}}";
  REQUIRE(world.make() == "");
  CHECK(world.file() == "0@ring-0.ring,1@ring-1.ring");
  std::ofstream(world.sandbox + "/a.tmpl") << "\n{{env.MISSING}}";
  CHECK_THAT(world.make(), Contains("line 2: env.MISSING is not set"));
  std::ofstream(world.sandbox + "/a.tmpl") << "caf\xe9";
  CHECK_THAT(world.make(), Contains("/etc/a in a.tmpl: it is not written in UTF-8"));
  world.spec.settings.templates.front().on_change = "restart";
  std::ofstream(world.sandbox + "/a.tmpl") << "{{#services.ring}}{{/services.ring}}";
  CHECK_THAT(world.make(), Contains("own restarts would never end"));
}

TEST_CASE("a task does not start before its agent knows the instances", "[agentlib][templates]") {
  TemplateWorld world({.path = "/etc/a", .text = "{{#services.db}}x{{/services.db}}"});
  std::stop_source cancelled;
  cancelled.request_stop();
  CHECK_THAT(world.make(cancelled.get_token()), Contains("no list of instances"));
}

TEST_CASE("a program gets its signal once it waits for it", "[agentlib][templates]") {
  TemplateWorld world({.path = "/etc/a",
                       .text = "{{#services.db}}{{address}}{{/services.db}}",
                       .on_change = "signal HUP"});
  world.updater.apply({});
  REQUIRE(world.make() == "");
  const std::string heard = world.directory.path() + "/heard";
  const ListeningShell shell(heard);
  REQUIRE(write_file(world.run, started_file, encode(mark_of(shell.pid())), {}) == 0);
  world.updater.apply(change_to({database("a", "10.0.0.1", true)}));
  CHECK(eventually([&] { return world.updater.apply({.is_change = true}); }));
  CHECK(eventually([&] { return contents_of(heard) == "again\n"; }));
}

TEST_CASE("a file that could not be written is written later", "[agentlib][templates]") {
  TemplateWorld world({.path = "/etc/a", .text = "{{#services.db}}{{address}}{{/services.db}}"});
  world.updater.apply({});
  REQUIRE(world.make() == "");
  const std::string file = templates_directory(world.run) + "/0";
  std::filesystem::rename(file, file + ".away");
  std::filesystem::create_symlink(file + ".away", file);  // The updater does not follow it.
  CHECK_FALSE(world.updater.apply(change_to({database("a", "10.0.0.1", true)})));
  std::filesystem::rename(file + ".away", file);
  CHECK(world.updater.apply({.is_change = true}));
  CHECK(world.file() == "10.0.0.1");
}

TEST_CASE("a later agent ends a task that ignores its restart", "[agentlib][templates]") {
  TemplateWorld world({.path = "/etc/a",
                       .text = "{{#services.db}}{{address}}{{/services.db}}",
                       .on_change = "restart"});
  world.spec.kill_grace = Duration::zero();
  world.updater.apply({});
  REQUIRE(world.make() == "");
  // It stands for the supervisor, and goes on after the first signal.
  const auto handler = ::signal(terminate_signal, SIG_IGN);
  const pid_t pid = ::fork();
  while (pid == 0) ::pause();
  ::signal(terminate_signal, handler);
  REQUIRE(pid > 0);
  for (const char* name : {supervisor_file, started_file}) {
    REQUIRE(write_file(world.run, name, encode(mark_of(pid)), {}) == 0);
  }
  REQUIRE(write_file(templates_directory(world.run), "restart", "/etc/a has changed", {}) == 0);
  TemplateUpdater later(world.directory.path(), Logger());
  later.apply({});
  int status = 0;
  const bool has_ended = eventually([&] { return ::waitpid(pid, &status, WNOHANG) == pid; });
  if (!has_ended) {
    ::kill(pid, SIGKILL);
    ::waitpid(pid, nullptr, 0);
  }
  CHECK(has_ended);
}

TEST_CASE("a program that uses sigwait gets its signal", "[agentlib][templates]") {
  TemplateWorld world({.path = "/etc/a",
                       .text = "{{#services.db}}{{address}}{{/services.db}}",
                       .on_change = "signal HUP"});
  world.updater.apply({});
  REQUIRE(world.make() == "");
  const bool polls = GENERATE(false, true);
  const pid_t pid = ::fork();
  if (pid == 0) {
    ::alarm(60);
    sigset_t set;
    ::sigemptyset(&set);
    ::sigaddset(&set, SIGHUP);
    ::sigprocmask(SIG_BLOCK, &set, nullptr);
    signalfd_siginfo info{};
    const bool has_signal = polls ? ::read(::signalfd(-1, &set, 0), &info, sizeof info) > 0
                                  : ::sigwaitinfo(&set, nullptr) == SIGHUP;
    ::_exit(has_signal ? 0 : 1);
  }
  REQUIRE(pid > 0);
  REQUIRE(write_file(world.run, started_file, encode(mark_of(pid)), {}) == 0);
  world.updater.apply(change_to({database("a", "10.0.0.1", true)}));
  CHECK(eventually([&] { return world.updater.apply({.is_change = true}); }));
  int status = -1;
  ::waitpid(pid, &status, 0);
  CHECK(status == 0);
}

TEST_CASE("a reader sees only whole contents while a file changes", "[agentlib][templates]") {
  const std::string line(2000, 'x');
  TemplateWorld world(
      {.path = "/etc/a", .text = "{{#services.db}}" + line + "{{/services.db}}end"});
  world.updater.apply({});
  REQUIRE(world.make() == "");
  int torn = 0;
  {
    const std::jthread reader([&](const std::stop_token& stop) {
      while (!stop.stop_requested()) {
        const std::string text = world.file();
        if (text != "end" && text != line + "end") ++torn;
        std::this_thread::yield();
      }
    });
    for (int i = 0; i < 100; ++i) {
      world.updater.apply(change_to({database("a", "10.0.0.1", i % 2 == 0)}));
    }
  }
  CHECK(torn == 0);
}
