// Tests the networks of tasks. The machine's own network stays as it is: the test that connects a
// task runs in a network namespace of its own.
#include "agentlib/container/network.hpp"

#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "agentlib/container/host_features.hpp"
#include "agentlib/container/network_plugins.hpp"
#include "agentlib/container/packet_rules.hpp"
#include "agentlib/process/task_process.hpp"
#include "tests/unit/agentlib/container/support.hpp"

using namespace container_test;

namespace {

// Separates this process from the machine's network and from what the plugins store.
bool enter_test_network() {
  if (::unshare(CLONE_NEWNET | CLONE_NEWNS) != 0) return false;
  if (::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) return false;
  for (const char* directory : {"/run", "/var/lib"}) {
    if (::mount("none", directory, "tmpfs", 0, nullptr) != 0) return false;
  }
  const int socket = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  ifreq request{.ifr_ifrn = {"lo"}, .ifr_ifru = {}};
  request.ifr_flags = IFF_UP;
  const bool is_up = ::ioctl(socket, SIOCSIFFLAGS, &request) == 0;
  ::close(socket);
  return is_up;
}

std::string read_from(const std::string& address, std::uint16_t port) {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in to{.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {}, .sin_zero = {}};
  ::inet_pton(AF_INET, address.c_str(), &to.sin_addr);
  std::string text;
  if (::connect(socket, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0) {
    char buffer[100];
    const ssize_t size = ::read(socket, buffer, sizeof buffer);
    if (size > 0) text.assign(buffer, static_cast<std::size_t>(size));
  }
  ::close(socket);
  return text;
}

enum class ServerEnd { orderly, supervisor_killed, killed_after_removing_the_bridge };

// Runs a server in a task with a mapped port. Returns what a client of the machine gets, and what
// remains after the task's end.
std::string ask_server(ServerEnd ending) {
  if (!enter_test_network()) return "cannot separate the test's network";
  OpenDirectory directory;
  auto image = make_busybox_image(directory.path());
  TaskSpec spec = shell_task("server", "while :; do echo hello | /bin/busybox nc -l -p 80; done");
  spec.resources = Resources::parse("cpus:0.1;ports:[31000-31000]").value();
  spec.settings.network = {.mode = NetworkMode::bridge, .ports = {{.port = 80}}};
  std::optional<ContainedTask> task(std::in_place, directory.path(), spec, &*image);
  if (task->has_ended()) return task->await_end().message;
  const std::string address = address_in(contents_of(directory.path() + "/server/run/network"));
  std::string answer;
  eventually([&] { return !(answer = read_from(address, 80)).empty(); });
  std::string mapped;
  eventually([&] { return !(mapped = read_from("127.0.0.1", 31000)).empty(); });
  std::string result = answer + mapped + (address.starts_with("10.87.") ? "private" : address);
  const std::string hosts = contents_of(directory.path() + "/server/run/hosts");
  if (hosts.find("\n" + address + " ") == std::string::npos) result += ", its name has no address";
  if (ending != ServerEnd::orderly) {
    task->signal(SIGKILL);
    eventually([&] { return !is_alive(*task->mark(supervisor_file)); });
    const std::string removal =
        "PATH=/usr/sbin:/sbin:$PATH ip link del " + std::string(task_bridge);
    if (ending == ServerEnd::killed_after_removing_the_bridge && std::system(removal.c_str()) != 0)
      return "cannot remove the bridge";
    kill_leftovers(directory.path() + "/server/run", task->sandbox(), {});
  }
  task.reset();
  if (::if_nametoindex(task_bridge) != 0) result += ", the bridge remains";
  if (std::system("/usr/sbin/iptables-save | grep CNI-") == 0) result += ", packet rules remain";
  return result;
}

}  // namespace

TEST_CASE("a task with a private network is reachable at its mapped port", "[container]") {
  if (::geteuid() != 0) {
    MARK_SKIPPED("only root can use the bridge");
    return;
  }
  OpenDirectory directory;
  const HostSupport support =
      find_host_support({.directory = directory.path(), .supervisor = CLUSTER_TEST_SUPERVISOR});
  for (const AgentFeature& feature : support.features) {
    if (feature.name != "network.bridge" || feature.missing.empty()) continue;
    MARK_SKIPPED("there are no private networks here: " << feature.missing);
    return;
  }
  if (!make_busybox_image(directory.path())) return;
  const std::string result = directory.path() + "/result";
  const ServerEnd ending = GENERATE(ServerEnd::orderly, ServerEnd::supervisor_killed,
                                    ServerEnd::killed_after_removing_the_bridge);
  const pid_t child = ::fork();
  if (child == 0) {
    const std::string text = ask_server(ending);
    std::ofstream(result) << text;
    ::_exit(0);
  }
  ::waitpid(child, nullptr, 0);
  CHECK(contents_of(result) == "hello\nhello\nprivate");
}

TEST_CASE("the plugins of a named network are found in its configuration", "[container]") {
  const std::string list = R"({ "cniVersion": "1.0.0", "name": "front", "disableCheck": true,
    "plugins": [ {"type": "macvlan", "ipam": {"a": ["}", 1]}}, { "type": "tuning" } ] })";
  const auto plugins = plugins_in(list, "front");
  REQUIRE(plugins.size() == 2);
  CHECK(plugins[0].type == "macvlan");
  CHECK(plugins[0].config ==
        R"({"cniVersion":"1.0.0","name":"front","type": "macvlan", "ipam": {"a": ["}", 1]}})");
  CHECK(plugins[1].type == "tuning");
  CHECK(plugins_in(list, "back").empty());
  for (std::size_t size = 0; size < list.size(); ++size) {
    CHECK(plugins_in(std::string_view(list).substr(0, size), "front").size() <= 2);
  }
}

TEST_CASE("plugins remove a network with the answer with which they made it", "[container]") {
  OpenDirectory directory;
  const std::string log = directory.path() + "/log";
  const std::string program = directory.path() + "/plugin";
  std::ofstream(program) << "#!/bin/sh\necho \"$CNI_COMMAND $CNI_PATH $(cat)\" >>" << log
                         << "\n[ $CNI_COMMAND = DEL ] || echo '{\"address\":\"10.1.2.3/24\"}'\n";
  std::filesystem::permissions(program, std::filesystem::perms::all);
  ContainerPlan plan{
      .plugins = {{program, R"({"cniVersion":"1.0.0"})"}, {program, R"({"cniVersion":"0.3.1"})"}},
      .plugin_path = "/a:/b"};
  std::string result, why;
  REQUIRE(add_network(plan, "/net", result, why));
  CHECK(address_in(result) == "10.1.2.3");
  remove_network(plan, "/net", result);
  const std::string answer = R"(,"prevResult":{"address":"10.1.2.3/24"})";
  CHECK(contents_of(log).find(answer) != std::string::npos);
  std::istringstream lines(contents_of(log));
  std::vector<std::string> calls;
  for (std::string line; std::getline(lines, line);) {
    if (!line.empty() && line != "}") calls.push_back(line);
  }
  REQUIRE(calls.size() == 4);
  CHECK(calls[0] == R"(ADD /a:/b {"cniVersion":"1.0.0"})");
  CHECK(calls[1].starts_with(R"(ADD /a:/b {"cniVersion":"0.3.1")" + answer));
  // Version 0.3 has no answer with DEL.
  CHECK(calls[2] == R"(DEL /a:/b {"cniVersion":"0.3.1"})");
  CHECK(calls[3].starts_with(R"(DEL /a:/b {"cniVersion":"1.0.0")" + answer));
}

TEST_CASE("only the rules and chains of one network are removed", "[container]") {
  const std::string saved =
      "*nat\n:CNI-1111 - [0:0]\n:CNI-HOSTPORT-DNAT - [0:0]\n"
      "-A POSTROUTING -s 10.87.0.2/32 -m comment --comment \"name: \\\"cluster\\\" id: "
      "\\\"cluster-1\\\"\" -j CNI-1111\n"
      "-A POSTROUTING -s 10.87.0.3/32 -m comment --comment \"name: \\\"cluster\\\" id: "
      "\\\"cluster-11\\\"\" -j CNI-2222\n"
      "-A CNI-1111 -d 10.87.0.0/16 -m comment --comment \"name: \\\"cluster\\\" id: "
      "\\\"cluster-1\\\"\" -j ACCEPT\n"
      "-A CNI-HOSTPORT-DNAT -p tcp -m comment --comment \"dnat name: \\\"cluster\\\" id: "
      "\\\"cluster-1\\\"\" -j CNI-DN-1111\nCOMMIT\n";
  CHECK(removal_of_rules(saved, "cluster-1", "") ==
        "*nat\n"
        "-D POSTROUTING -s 10.87.0.2/32 -m comment --comment \"name: \\\"cluster\\\" id: "
        "\\\"cluster-1\\\"\" -j CNI-1111\n"
        "-D CNI-HOSTPORT-DNAT -p tcp -m comment --comment \"dnat name: \\\"cluster\\\" id: "
        "\\\"cluster-1\\\"\" -j CNI-DN-1111\n"
        "-F CNI-1111\n-F CNI-DN-1111\n-X CNI-1111\n-X CNI-DN-1111\nCOMMIT\n");
  CHECK(removal_of_rules(saved, "cluster-9", "").empty());
  const std::string digest = chain_digest("cluster", "cluster-123");
  CHECK(digest.starts_with("8bb92700ab1e5697940dc34e"));
  CHECK(removal_of_rules("*nat\n:CNI-8bb92700ab1e5697940dc34e - [0:0]\n"
                         ":CNI-DN-8bb92700ab1e5697940dc - [0:0]\n:CNI-1111111111111 - [0:0]\n",
                         "cluster-123", digest) ==
        "*nat\n-F CNI-8bb92700ab1e5697940dc34e\n-F CNI-DN-8bb92700ab1e5697940dc\n"
        "-X CNI-8bb92700ab1e5697940dc34e\n-X CNI-DN-8bb92700ab1e5697940dc\nCOMMIT\n");

  CHECK(removal_of_port_chains(saved).empty());  // A network has a mapped port.
  CHECK(removal_of_port_chains(
            "*nat\n:PREROUTING ACCEPT [0:0]\n:CNI-HOSTPORT-DNAT - [0:0]\n"
            "-A PREROUTING -m addrtype --dst-type LOCAL -j CNI-HOSTPORT-DNAT\n"
            "-A PREROUTING -m addrtype --dst-type LOCAL -j CNI-HOSTPORT-DNAT\nCOMMIT\n") ==
        "*nat\n"
        "-D PREROUTING -m addrtype --dst-type LOCAL -j CNI-HOSTPORT-DNAT\n"
        "-D PREROUTING -m addrtype --dst-type LOCAL -j CNI-HOSTPORT-DNAT\n"
        "-F CNI-HOSTPORT-DNAT\n-X CNI-HOSTPORT-DNAT\nCOMMIT\n");
}
