#include "network/network_check.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <map>
#include <sstream>
#include <string_view>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/process/check_address.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/check_label.hpp"

using namespace cluster::agentlib;

namespace {

constexpr std::size_t interim_size_max = 1 << 20;  // For all responses before the final one.

std::vector<std::string> loopback_addresses() { return {"127.0.0.1", "::1"}; }
bool is_ipv6_text(const std::string& address) { return address.find(':') != std::string::npos; }
const char* loopback_for(const std::string& address) {
  return is_ipv6_text(address) ? "::1" : "127.0.0.1";
}

bool complain(std::uint16_t port, const std::string& why) {
  std::fprintf(stderr, "port %u: %s\n", static_cast<unsigned>(port), why.c_str());
  return false;
}

// Calls `bind` or `connect`. Returns false, with errno, if that fails.
bool call_with_address(int (*call)(int, const sockaddr*, socklen_t), int file,
                       const std::string& address, std::uint16_t port) {
  errno = EINVAL;
  if (is_ipv6_text(address)) {
    sockaddr_in6 place{};
    place.sin6_family = AF_INET6;
    place.sin6_port = htons(port);
    return ::inet_pton(AF_INET6, address.c_str(), &place.sin6_addr) == 1 &&
           call(file, reinterpret_cast<const sockaddr*>(&place), sizeof place) == 0;
  }
  sockaddr_in place{};
  place.sin_family = AF_INET;
  place.sin_port = htons(port);
  return ::inet_pton(AF_INET, address.c_str(), &place.sin_addr) == 1 &&
         call(file, reinterpret_cast<const sockaddr*>(&place), sizeof place) == 0;
}

// The source is a loopback address: servers and the rules of `allow_from` recognize checks by it,
// and such a connection cannot leave the machine.
OwnedFile try_address(const std::string& address, std::uint16_t port) {
  OwnedFile file(
      ::socket(is_ipv6_text(address) ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int is_on = 1;
  ::setsockopt(file.get(), IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &is_on, sizeof is_on);
  if (file && call_with_address(::bind, file.get(), loopback_for(address), 0) &&
      call_with_address(::connect, file.get(), address, port))
    return file;
  const int error = errno;
  file.close();
  errno = error;
  return file;
}

struct ServerConnection {
  OwnedFile file;  // Closed: there is none.
  std::string address;
};

// Complains if there is no connection.
ServerConnection connect_to(const CheckedServer& server) {
  std::string why;
  for (const std::string& address : server.addresses) {
    if (OwnedFile file = try_address(address, server.port)) return {std::move(file), address};
    if (why.empty()) why = std::strerror(errno);
  }
  for (const std::string& address : loopback_addresses()) {
    if (std::ranges::count(server.addresses, address) > 0 || !try_address(address, server.port))
      continue;
    why = "the server listens only on " + address + ", but its clients connect to " +
          server.addresses.front() + "; let it listen on all addresses";
    break;
  }
  complain(server.port, why);
  return {};
}

// Returns the addresses at which other machines may reach this one.
std::vector<std::string> interface_addresses() {
  std::vector<std::string> found;
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return found;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    const int family = one->ifa_addr == nullptr ? AF_UNSPEC : one->ifa_addr->sa_family;
    const void* address = nullptr;
    if (family == AF_INET) address = &reinterpret_cast<const sockaddr_in*>(one->ifa_addr)->sin_addr;
    if (family == AF_INET6)
      address = &reinterpret_cast<const sockaddr_in6*>(one->ifa_addr)->sin6_addr;
    char text[INET6_ADDRSTRLEN];
    if (address != nullptr && (one->ifa_flags & IFF_LOOPBACK) == 0 &&
        ::inet_ntop(family, address, text, sizeof text) != nullptr)
      found.emplace_back(text);
  }
  ::freeifaddrs(all);
  return found;
}

// An agent may advertise a name, or an address that NAT translates to one of the machine's.
std::vector<std::string> addresses_behind(const std::string& advertised) {
  if (advertised.starts_with("127.") || advertised == "::1") return {advertised};
  std::vector<std::string> own = interface_addresses();
  if (std::ranges::count(own, advertised) > 0) return {advertised};
  // The loopback interface may have further addresses.
  const OwnedFile probe(
      ::socket(is_ipv6_text(advertised) ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (call_with_address(::bind, probe.get(), advertised, 0)) own.insert(own.begin(), advertised);
  return own;
}

bool is_healthy(int status) { return status >= 200 && status < 400; }

// Returns the status of the final response, or 0 after complaining. Interim responses, such as
// "103 Early Hints", come before it and have no body (RFC 9110, 15.2).
int read_final_status(int file, std::uint16_t port) {
  constexpr std::string_view shortest = "HTTP/1.1 200";
  std::string answer;
  for (std::size_t received = 0; received < interim_size_max;) {
    if (answer.size() >= shortest.size()) {
      if (!answer.starts_with("HTTP/1.")) break;
      const int status = std::atoi(answer.c_str() + shortest.find(' '));
      if (status < 100) break;
      if (status >= 200 || status == 101) return status;  // After 101, there is no more HTTP.
      const std::size_t end = std::min(answer.find("\n\r\n"), answer.find("\n\n"));
      if (end != std::string::npos) {
        answer.erase(0, answer.find('\n', end + 1) + 1);
        continue;
      }
    }
    char buffer[4096];
    const ssize_t n = ::recv(file, buffer, sizeof buffer, 0);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return complain(port, "the server closed the connection without an answer"), 0;
    answer.append(buffer, static_cast<std::size_t>(n));
    received += static_cast<std::size_t>(n);
  }
  return complain(port, "the answer is not HTTP"), 0;
}

// curl writes the answer's status to `output`, and the reason for a failure to standard error.
[[noreturn]] void become_curl(const std::string& url, const std::string& address, int output) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  ::dup2(output, STDOUT_FILENO);
  ::syscall(SYS_close_range, 3u, ~0u, 4u /* CLOSE_RANGE_CLOEXEC */);
  std::string search = "PATH=/usr/local/bin:/usr/bin:/bin";
  char* environment[] = {search.data(), nullptr};
  ::environ = environment;
  const std::string to = "::" + (is_ipv6_text(address) ? "[" + address + "]" : address) + ":";
  ::execlp("curl", "curl", "-q", "-gfsSk", "--noproxy", "*", "--connect-to", to.c_str(),
           "--interface", loopback_for(address), "-o", "/dev/null", "-w", "%{http_code}",
           url.c_str(), nullptr);
  std::fprintf(stderr, "https checks need the program curl on the agent's machine: %s\n",
               std::strerror(errno));
  ::_exit(1);
}

// The kernel prints an address as hexadecimal words in the machine's byte order.
std::string address_in_table(const std::string& digits) {
  constexpr std::size_t word_digits = 8;
  std::uint32_t words[4] = {};
  for (std::size_t i = 0; i < 4 && i * word_digits < digits.size(); ++i) {
    const std::string word = digits.substr(i * word_digits, word_digits);
    words[i] = static_cast<std::uint32_t>(std::strtoul(word.c_str(), nullptr, 16));
  }
  char text[INET6_ADDRSTRLEN] = {};
  ::inet_ntop(digits.size() > word_digits ? AF_INET6 : AF_INET, words, text, sizeof text);
  const std::string address = text;
  return address.starts_with("::ffff:") ? address.substr(address.rfind(':') + 1) : address;
}

// Returns the addresses of this network's TCP listeners, by their ports.
std::map<int, std::vector<std::string>> read_listeners() {
  std::map<int, std::vector<std::string>> listeners;
  for (const char* path : {"/proc/self/net/tcp", "/proc/self/net/tcp6"}) {
    std::ifstream table(path);
    std::string line;
    std::getline(table, line);
    // A line is "0: 0100007F:1F90 00000000:0000 0A ...", and listeners come first.
    while (std::getline(table, line)) {
      std::ranges::replace(line, ':', ' ');
      std::string digits;
      std::string skipped;
      int port = 0;
      int state = 0;
      std::istringstream(line) >> skipped >> digits >> std::hex >> port >> skipped >> skipped >>
          state;
      if (state != TCP_LISTEN) break;
      listeners[port].push_back(address_in_table(digits));
    }
  }
  return listeners;
}

bool is_loopback_text(const std::string& address) {
  return address.starts_with("127.") || address == "::1";
}

}  // namespace

ListenerFindings look_at_listeners(const std::string& ports) {
  auto listeners = read_listeners();
  ListenerFindings found;
  std::istringstream words(ports);
  for (std::string word; words >> word;) {
    const int port = std::atoi(word.c_str());
    const std::vector<std::string>& addresses = listeners[port];
    if (addresses.empty()) {
      found.is_one_missing = true;
    } else if (std::ranges::all_of(addresses, is_loopback_text)) {
      found.loopback_port = port;
      found.loopback_address = addresses.front();
    }
  }
  return found;
}

int check_listeners(const std::string& ports) {
  const ListenerFindings found = look_at_listeners(ports);
  if (found.loopback_port == 0) return found.is_one_missing ? cluster::exit_of_missing_listener : 0;
  complain(static_cast<std::uint16_t>(found.loopback_port),
           "the server listens only on " + found.loopback_address +
               ", which its clients do not reach; let it listen on all addresses");
  return cluster::exit_of_loopback_listener;
}

CheckedServer find_checked_server(const std::string& run, std::uint16_t port) {
  // A sidecar's directory is RUN/containers/NAME.
  const std::string parent = run.substr(0, run.rfind('/'));
  const std::string of_task =
      parent.ends_with("/run/containers") ? parent.substr(0, parent.rfind('/')) : run;
  const auto text = read_file(of_task + "/" + check_address_file);
  std::vector<std::string> addresses;
  if (text && text->empty()) {
    addresses = {address_in(read_file(of_task + "/" + network_file).value_or(""))};
    std::erase(addresses, "");
  } else if (text) {
    std::string machine;
    FieldReader reader(*text);
    for (std::string_view name, value; reader.next(name, value);) {
      if (name == "machine") machine = value;
      if (name == "port" && value == std::to_string(port)) addresses = addresses_behind(machine);
    }
  }
  return {.addresses = addresses.empty() ? loopback_addresses() : addresses, .port = port};
}

bool check_tcp(const CheckedServer& server) { return static_cast<bool>(connect_to(server).file); }

bool check_http(const CheckedServer& server, const std::string& path) {
  const OwnedFile file = connect_to(server).file;
  if (!file) return false;
  const std::string request = "GET " + path +
                              " HTTP/1.1\r\nHost: localhost:" + std::to_string(server.port) +
                              "\r\nUser-Agent: cluster-health-check\r\nConnection: close\r\n\r\n";
  if (::send(file.get(), request.data(), request.size(), MSG_NOSIGNAL) !=
      static_cast<ssize_t>(request.size())) {
    return complain(server.port, std::strerror(errno));
  }
  const int status = read_final_status(file.get(), server.port);
  if (status == 0 || is_healthy(status)) return status != 0;
  return complain(server.port, "GET " + path + " returned status " + std::to_string(status));
}

bool check_https(const CheckedServer& server, const std::string& path) {
  const std::uint16_t port = server.port;
  // Servers log connections without a handshake, so each address is left to curl.
  for (const std::string& address : server.addresses) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) return complain(port, std::strerror(errno));
    const OwnedFile output(ends[0]);
    const pid_t curl = ::fork();
    if (curl < 0) return complain(port, std::string("cannot start curl: ") + std::strerror(errno));
    if (curl == 0)
      become_curl("https://localhost:" + std::to_string(port) + path, address, ends[1]);
    ::close(ends[1]);
    // Other exit codes do not count: curl also fails if the body is incomplete, and newer versions
    // if the server ends TLS without close_notify, as Python's does.
    constexpr int could_not_connect = 7;
    int end = 0;
    ::waitpid(curl, &end, 0);
    if (WIFEXITED(end) && WEXITSTATUS(end) == could_not_connect) continue;
    char status[4] = {};
    return ::read(output.get(), status, sizeof status - 1) > 0 && is_healthy(std::atoi(status));
  }
  connect_to(server);  // It says why.
  return false;
}

std::string why_no_connection(const std::string& address, const std::string& port) {
  sockaddr_in place{};
  place.sin_family = AF_INET;
  place.sin_port = htons(static_cast<std::uint16_t>(std::atoi(port.c_str())));
  if (::inet_pton(AF_INET, address.c_str(), &place.sin_addr) != 1) return "it has no address";
  const int file = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (file < 0) return std::strerror(errno);
  const timeval timeout{.tv_sec = 3, .tv_usec = 0};
  ::setsockopt(file, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  const bool is_open = ::connect(file, reinterpret_cast<sockaddr*>(&place), sizeof place) == 0;
  const int error = errno == EINPROGRESS ? ETIMEDOUT : errno;
  ::close(file);
  return is_open ? "" : std::strerror(error);
}
