// Moves a volume between the copiers of two agents.
#include <sys/stat.h>
#include <sys/xattr.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <sstream>

#include "agentlib/storage/identity_files.hpp"
#include "agentlib/volumes/operations/volume_operations.hpp"
#include "agentlib/volumes/sync/tree_files.hpp"
#include "agentlib/volumes/volume_copies.hpp"
#include "cluster/runtime.hpp"
#include "tests/catch.hpp"
#include "tests/unit/agentlib/launcher_world.hpp"

namespace agent_test {
namespace {

struct FetchingAgent {
  FetchingAgent(runtime::Host& host, const std::string& directory, AskAgent ask)
      : monitor(host, monitor_options(directory),
                {.open_tasks = [] { return std::vector<OpenTask>(); }}),
        copies(host, monitor, {directory, holds, std::move(ask), CLUSTER_TEST_SUPERVISOR}) {}

  MonitorOptions monitor_options(const std::string& directory) const {
    MonitorOptions options;
    options.directory = directory;
    options.holds = holds;
    return options;
  }

  void serve(const wire::AdminBody& body, const TaskCommands::Answer& answer) {
    copies.operations().serve(connection, body, answer);
  }

  std::shared_ptr<VolumeHolds> holds = std::make_shared<VolumeHolds>();
  TaskMonitor monitor;
  VolumeCopies copies;
  runtime::SessionId connection{1};
};

struct FetchWorld {
  FetchWorld() {
    std::filesystem::create_directories(from);
    std::filesystem::create_directories(base.path() + "/new/volumes");
    runtime::run_on_node(threads.host(), [this] {
      source.emplace(threads.host(), base.path() + "/old", AskAgent());
      target.emplace(threads.host(), base.path() + "/new",
                     std::bind_front(&FetchWorld::carry, this));
    });
  }
  ~FetchWorld() {
    runtime::run_on_node(threads.host(), [this] { target.reset(); });
    runtime::run_on_node(threads.host(), [this] { source.reset(); });
  }

  void carry(const std::optional<admin::AgentTarget>&, wire::AdminBody body,
             const TaskCommands::Answer& answer) {
    if (body.is<wire::StartVolumeOperation>()) ++pulls;
    threads.host().post([this, body, answer] { source->serve(body, answer); });
  }

  // Repeats the request as a master does. Returns the lasting error, or an empty text.
  std::string ask(wire::VolumeAction action) {
    std::string problem = "it did not end";
    eventually([&] {
      for (;;) {
        const auto response = ask_once(action);
        if (response && !response->is_done) continue;
        problem = response ? "" : response.error().message();
        return response || (response.error().code != Errc::already_exists &&
                            response.error().code != Errc::unreachable);
      }
    });
    return problem;
  }
  Result<wire::VolumeProgress> ask_once(wire::VolumeAction action) {
    const auto response = std::make_shared<std::promise<Result<wire::VolumeProgress>>>();
    runtime::run_on_node(threads.host(), [&] {
      target->copies.serve(
          {"data", action, move, "127.0.0.1:1", 5s},
          [response](const Result<wire::VolumeProgress>& one) { response->set_value(one); });
    });
    return response->get_future().get();
  }
  void complete() {
    REQUIRE(ask(wire::VolumeAction::fetch_rest) == "");
    REQUIRE(ask(wire::VolumeAction::adopt) == "");
  }
  void disconnect() {
    runtime::run_on_node(threads.host(), [this] {
      source->copies.operations().on_close(
          std::exchange(source->connection, runtime::SessionId(2)));
    });
  }

  TestDirectory base;
  const std::string from = base.path() + "/old/volumes/data";
  const std::string to = base.path() + "/new/volumes/data";
  Runtime threads = Runtime::threads({.security = cluster::Insecure{}});
  std::optional<FetchingAgent> source;
  std::optional<FetchingAgent> target;
  std::uint64_t move = 1;
  std::atomic<int> pulls = 0;
};

// Owners, devices and attributes are left out where the user or the file system lacks them.
void create_all_file_kinds(const std::string& root) {
  const auto path = [&](const char* name) { return root + "/" + name; };
  std::filesystem::create_directories(path("shared/empty"));
  for (const char* name : {"shared/ü\nname", "program", "gone", "punched"})
    std::ofstream(path(name)) << std::string(1 << 20, 'x');
  std::ofstream(path("zeros")) << std::string(1 << 20, '\0');
  std::ofstream(path("sparse")).seekp(5 << 20) << "end";
  std::filesystem::create_symlink("/no/where", path("symlink"));
  REQUIRE(::mkfifo(path("fifo").c_str(), 0640) == 0);
  REQUIRE(::mknod(path("socket").c_str(), S_IFSOCK | 0750, 0) == 0);
  ::mknod(path("device").c_str(), S_IFCHR | 0600, 0);
  // user::rwx, user:77:r, group::r, mask::r, other::r
  const std::vector<std::uint32_t> acl{2,   0x70001, ~0U, 0x40002, 77, 0x40004,
                                       ~0U, 0x40010, ~0U, 0x40020, ~0U};
  for (const char* name : {"", "shared", "program", "symlink", "fifo", "socket"}) {
    std::ignore = ::lchown(path(name).c_str(), 1234, 5678);
    ::lsetxattr(path(name).c_str(), "user.unit", "kg", 2, 0);
    for (const char* kind : {"system.posix_acl_access", "system.posix_acl_default"})
      ::lsetxattr(path(name).c_str(), kind, acl.data(), acl.size() * sizeof acl[0], 0);
  }
  const std::uint32_t capabilities[5] = {0x02000001, 1 << 10};
  for (const char* name : {"program", "zeros"}) {
    ::setxattr(path(name).c_str(), "security.capability", capabilities, sizeof capabilities, 0);
    ::setxattr(path(name).c_str(), "trusted.note", "x", 1, 0);
  }
  for (const char* name : {"program", "symlink", "fifo"})
    std::filesystem::create_hard_link(path(name), path("shared/") + name);
  ::chmod(path("program").c_str(), 06555);
  ::chmod(path("shared").c_str(), 03775);
}

std::map<std::string, std::string> facts_of_moved_tree(const std::string& root) {
  std::vector<std::string> paths{root};
  for (const auto& one : std::filesystem::recursive_directory_iterator(root))
    paths.push_back(one.path());
  std::map<std::string, std::string> all;
  for (const std::string& path : paths) {
    struct stat info {};
    REQUIRE(::lstat(path.c_str(), &info) == 0);
    std::ostringstream facts;
    facts << info.st_mode << ' ' << info.st_uid << ':' << info.st_gid << ' ' << info.st_nlink << ' '
          << info.st_mtim.tv_sec << '.' << info.st_mtim.tv_nsec << ' ';
    const std::hash<std::string> hash;
    if (S_ISREG(info.st_mode)) facts << hash(contents_of(path)) << ' ' << info.st_blocks / 1024;
    if (S_ISLNK(info.st_mode)) facts << std::filesystem::read_symlink(path);
    for (const auto& [name, value] : volume_attributes(path)) facts << ' ' << name << hash(value);
    all[path.substr(root.size())] = facts.str();
  }
  return all;
}

TEST_CASE("a role leaves volume operations for others", "[agentlib][volumes]") {
  FetchWorld world;
  std::uint64_t number = 0;
  const auto fill = [&](const std::string& volume, const char* role, bool is_shared = true) {
    const std::string volumes = world.base.path() + "/old/volumes";
    std::filesystem::create_directories(volumes + "/" + volume);
    REQUIRE(assign_role(volumes, volume, role));
    int started = 0;
    runtime::run_on_node(world.threads.host(), [&] {
      world.source->copies.operations().set_shared(is_shared);
      for (int i = 0; i < 130; ++i) {
        const wire::StartVolumeOperation request{.operation = ++number,
                                                 .kind = wire::VolumeOperationKind::backup,
                                                 .parts = {{.volume = volume}}};
        world.source->serve(
            request, [&](const Result<wire::AdminBody>& response) { started += response ? 1 : 0; });
      }
    });
    return started;
  };
  CHECK(fill("shop~db", "shop") == 128);
  CHECK(fill("staging~db", "shop/staging") == 0);
  CHECK(fill("blog~db", "blog") == 64);
  CHECK(fill("shop~files", "shop", false) == 64);
}

TEST_CASE_METHOD(FetchWorld, "a move keeps all kinds of files with their attributes",
                 "[agentlib][moves]") {
  create_all_file_kinds(from);
  REQUIRE(ask(wire::VolumeAction::fetch) == "");
  std::filesystem::remove(from + "/gone");
  std::ofstream(from + "/punched").seekp(1 << 20) << "end";

  complete();

  CHECK(pulls == 1);
  auto moved = facts_of_moved_tree(to);
  auto original = facts_of_moved_tree(from);
  original.erase("/device");  // Devices must not come from outside.
  CHECK(moved.size() == original.size());
  for (const auto& [path, facts] : original) CHECK(path + moved[path] == path + facts);
}

TEST_CASE_METHOD(FetchWorld, "a move continues after a lost connection", "[agentlib][moves]") {
  std::ofstream(from + "/table") << "old";
  REQUIRE(ask(wire::VolumeAction::fetch) == "");
  std::ofstream(from + "/table") << "new";

  disconnect();
  complete();

  CHECK(contents_of(to + "/table") == "new");
  CHECK(pulls == 2);
}

TEST_CASE_METHOD(FetchWorld, "an unfinished copy is private, but its directories have their owners",
                 "[agentlib][moves]") {
  create_all_file_kinds(from);
  const auto access_to = [](const std::string& path) {
    struct stat info {};
    REQUIRE(::lstat(path.c_str(), &info) == 0);
    return std::vector<unsigned>{info.st_uid, info.st_mode & ALLPERMS};
  };

  REQUIRE(ask(wire::VolumeAction::fetch) == "");

  CHECK(access_to(to + ".incoming") == std::vector<unsigned>{::geteuid(), 0700});
  CHECK(access_to(to + ".incoming/shared") == access_to(from + "/shared"));
}

TEST_CASE_METHOD(FetchWorld, "a copy is held between passes until it is discarded",
                 "[agentlib][moves]") {
  REQUIRE(ask(wire::VolumeAction::fetch) == "");
  CHECK(target->holds->has("data.incoming"));

  CHECK(ask_once(wire::VolumeAction::discard).has_value());

  CHECK(eventually([&] { return !std::filesystem::exists(to + ".incoming"); }));
}

TEST_CASE_METHOD(FetchWorld, "a volume that no task has had moves without a copy",
                 "[agentlib][moves]") {
  std::filesystem::remove(from);

  complete();

  CHECK_FALSE(std::filesystem::exists(to));
}

}  // namespace
}  // namespace agent_test
