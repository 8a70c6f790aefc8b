#include "network/user_network.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <net/route.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "agentlib/container/network_plugins.hpp"
#include "base/files/whole_file.hpp"
#include "network/network_tools.hpp"
#include "network/router_link.hpp"

using namespace cluster::agentlib;

namespace {

constexpr const char* log_name = "network.log";
constexpr const char* socket_name = "network.sock";

// The program builds its sandbox as root of the task's user namespace, and fails if there is none.
bool has_root(pid_t process) {
  return std::ranges::all_of(std::array{"/uid_map", "/gid_map"}, [&](const char* name) {
    const std::string map = read_file("/proc/" + std::to_string(process) + name).value_or("");
    const std::size_t first = map.find_first_not_of(' ');
    return first != map.npos && map[first] == '0';
  });
}

std::string uplink_of(pid_t process) { return uplink_device_prefix + std::to_string(process); }

// It reports on descriptor 3 that it is ready, and ends when descriptor 4 does.
[[noreturn]] void run_slirp(const std::string& program, pid_t process, const std::string& run,
                            int ready, int life, const RouterHandle* router) {
  constexpr int out_of_the_way = 100;
  const int network = router != nullptr ? ::fcntl(router->network(), F_DUPFD, out_of_the_way) : -1;
  ready = ::fcntl(ready, F_DUPFD, out_of_the_way);
  life = ::fcntl(life, F_DUPFD, out_of_the_way);
  if (::chdir(run.c_str()) != 0) ::_exit(127);
  const int log = ::open(log_name, O_WRONLY | O_CREAT | O_TRUNC, 0644);
  if (::dup2(log, 1) < 0 || ::dup2(log, 2) < 0 || ::dup2(ready, 3) < 0 || ::dup2(life, 4) < 0) {
    ::_exit(127);
  }
  if (router != nullptr && (::dup2(network, 5) < 0 || !enter_owner_of_network(5))) {
    std::perror("cannot enter the router");
    ::_exit(127);
  }
  ::syscall(SYS_close_range, router != nullptr ? 6u : 5u, ~0u, 0u);
  ::umask(077);  // Its socket opens ports of the machine.
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  std::vector<std::string> words{program,
                                 "--mtu=" + std::to_string(uplink_mtu),
                                 "--disable-host-loopback",
                                 "--enable-seccomp",
                                 "--ready-fd=3",
                                 "--exit-fd=4",
                                 "--api-socket",
                                 socket_name};
  if (router != nullptr || has_root(process)) words.emplace_back("--enable-sandbox");
  if (router != nullptr) {
    words.insert(words.end(), {"--netns-type=path", "/proc/self/fd/5", uplink_of(process)});
  } else {
    words.insert(words.end(), {"--configure", std::to_string(process), "eth0"});
  }
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  ::execv(program.c_str(), arguments.data());
  std::perror(program.c_str());
  ::_exit(127);
}

// Returns the program's answer; empty: there is none.
std::string ask_slirp(const std::string& run, std::string_view request) {
  // The path of a socket must be short.
  const int directory = ::open(run.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", directory,
                socket_name);
  const int socket = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const timeval patience{.tv_sec = 10, .tv_usec = 0};
  ::setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  char answer[512];
  ssize_t size = 0;
  if (::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      write_all(socket, request) == 0 && ::shutdown(socket, SHUT_WR) == 0) {
    size = ::recv(socket, answer, sizeof answer, 0);
  }
  ::close(socket);
  ::close(directory);
  return size > 0 ? std::string(answer, static_cast<std::size_t>(size)) : std::string();
}

// The program makes its socket after it has said that it is ready.
std::string ask_slirp_patiently(const std::string& run, std::string_view request) {
  constexpr int attempts_max = 1000;
  std::string answer = ask_slirp(run, request);
  for (int i = 0; i < attempts_max && answer.empty(); ++i) {
    ::usleep(5000);
    answer = ask_slirp(run, request);
  }
  return answer;
}

sockaddr socket_address(std::uint32_t address) {
  sockaddr_in in{};
  in.sin_family = AF_INET;
  in.sin_addr.s_addr = htonl(address);
  sockaddr any{};
  std::memcpy(&any, &in, sizeof in);
  return any;
}

// Services have addresses that begin with 127 here. The task keeps only 127.0.0.0/16 for itself.
bool route_to_services(const std::string& gateway) {
  if (!set_network_sysctl("ipv4/conf/eth0/route_localnet", "1")) return false;
  const OwnedFile socket(::socket(AF_INET, SOCK_DGRAM, 0));
  for (unsigned bit = 16; bit < 24; ++bit) {  // 127.1.0.0/16, 127.2.0.0/15 ... 127.128.0.0/9
    rtentry route{};
    route.rt_dst = socket_address(127u << 24 | 1u << bit);
    route.rt_genmask = socket_address(UINT32_MAX << bit);
    route.rt_gateway = socket_address(ntohl(::inet_addr(gateway.c_str())));
    route.rt_flags = RTF_UP | RTF_GATEWAY;
    if (::ioctl(socket.get(), SIOCADDRT, &route) != 0) return false;
  }
  return true;
}

std::string open_mapped_ports(std::string_view requests, const std::string& address,
                              const std::string& run_directory) {
  while (!requests.empty()) {
    std::string request(requests.substr(0, requests.find('\n')));
    requests.remove_prefix(std::min(request.size() + 1, requests.size()));
    request.insert(request.rfind('{') + 1, R"("guest_addr": ")" + address + R"(", )");
    const std::string answer = ask_slirp_patiently(run_directory, request);
    if (answer.find("\"return\"") != answer.npos) continue;
    errno = answer.empty() ? ETIMEDOUT : EADDRINUSE;
    return "slirp4netns does not open a port for " + request;
  }
  return {};
}

}  // namespace

std::string UserNetwork::connect(const ContainerPlan& plan, pid_t process, int network,
                                 const std::string& run_directory, std::string& result) {
  const NetworkPlugin& slirp = plan.plugins.front();
  std::optional<VethLink> link;
  if (plan.plugins.size() > 1) {
    link.emplace(plan.plugins.back());
    router_ = RouterHandle::find(link->router_directory);
    // Another router may not have the rules for this task.
    if (!router_ || router_->name() != link->router) {
      errno = ENETDOWN;
      return "the agent's router is gone";
    }
  }
  std::string problem = start(slirp.program, process, run_directory);
  if (problem.empty() && link)
    problem = connect_to_router(*link, router_->network(), uplink_of(process), network);
  if (!problem.empty()) return problem;
  problem = run_in_network(network, [&]() -> std::string {
    if (std::string failed = link ? link->configure_inside() : ""; !failed.empty()) return failed;
    return route_to_services(link ? link->gateway : gateway) ? ""
                                                             : "could not add routes to services";
  });
  if (!problem.empty()) return problem;
  result = link ? link->result() : R"({"ips": [{"address": "10.0.2.100/24"}]})";
  return open_mapped_ports(slirp.config, address_in(result), run_directory);
}

std::string UserNetwork::start(const std::string& program, pid_t process,
                               const std::string& run_directory) {
  int ready[2];
  int life[2];
  if (::pipe2(ready, O_CLOEXEC) != 0 || ::pipe2(life, O_CLOEXEC) != 0)
    return "could not make pipes";
  const pid_t slirp = ::fork();
  if (slirp == 0) run_slirp(program, process, run_directory, ready[1], life[0], router_.get());
  ::close(ready[1]);
  ::close(life[0]);
  life_ = life[1];
  char byte = 0;
  const bool is_ready = slirp > 0 && ::read(ready[0], &byte, 1) == 1;
  ::close(ready[0]);
  if (is_ready) return {};
  const std::string log = read_file(run_directory + "/" + log_name).value_or(std::string());
  errno = EIO;
  return "slirp4netns has failed: " + log.substr(0, log.find('\n'));
}

void UserNetwork::disconnect() {
  if (life_ >= 0) ::close(std::exchange(life_, -1));
  router_.reset();
}
