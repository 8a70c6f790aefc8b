#include "agentlib/network/dns/resolver.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <utility>

#include "base/text/parse.hpp"

namespace cluster::dns {
namespace {

using ResolverClock = std::chrono::steady_clock;

constexpr std::size_t exchanges_max = 500;  // Each has up to two descriptors.
constexpr std::chrono::milliseconds next_server_after{2000};
constexpr std::chrono::milliseconds last_server_timeout{4000};
constexpr std::chrono::seconds silent_server_pause{30};  // It is asked last for this long.
constexpr std::chrono::seconds idle_timeout{10};

void close_file(int& file) {
  if (file >= 0) ::close(std::exchange(file, -1));
}

// Maps the record table, whose pages all resolvers of an agent share.
class MappedTable {
 public:
  explicit MappedTable(int directory) : directory_(directory) {}
  MappedTable(const MappedTable&) = delete;
  ~MappedTable() { unmap(); }

  // Returns the newest table that could be read. The text is valid until the next call.
  std::string_view text() {
    struct stat info {};
    // The mapping keeps its inode's number from being reused.
    if (::fstatat(directory_, record_table_file, &info, 0) != 0 ||
        (info.st_ino == inode_ && !text_.empty())) {
      return text_;
    }
    int file = ::openat(directory_, record_table_file, O_RDONLY | O_CLOEXEC);
    if (file >= 0 && ::fstat(file, &info) == 0) {
      const auto size = static_cast<std::size_t>(info.st_size);
      void* data = size == 0 ? nullptr : ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file, 0);
      if (data != MAP_FAILED) {
        unmap();
        text_ = {static_cast<const char*>(data), size};
        inode_ = info.st_ino;
      }
    }
    close_file(file);
    return text_;
  }

 private:
  void unmap() {
    if (!text_.empty()) ::munmap(const_cast<char*>(text_.data()), text_.size());
  }

  const int directory_;
  std::string_view text_;
  ino_t inode_ = 0;
};

// Returns a socket that is connected or connecting, or -1. Each query has its own random port.
int connect_upstream(const std::string& server, int type) {
  sockaddr_in v4{};
  sockaddr_in6 v6{};
  v4.sin_family = AF_INET;
  v6.sin6_family = AF_INET6;
  v4.sin_port = v6.sin6_port = htons(53);
  const std::size_t zone = server.find('%');
  if (zone != server.npos) v6.sin6_scope_id = ::if_nametoindex(server.c_str() + zone + 1);
  const bool is_v4 = ::inet_pton(AF_INET, server.c_str(), &v4.sin_addr) == 1;
  if (!is_v4 && ::inet_pton(AF_INET6, server.substr(0, zone).c_str(), &v6.sin6_addr) != 1)
    return -1;
  int socket = ::socket(is_v4 ? AF_INET : AF_INET6, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket < 0) return -1;
  const int result = is_v4 ? ::connect(socket, reinterpret_cast<sockaddr*>(&v4), sizeof v4)
                           : ::connect(socket, reinterpret_cast<sockaddr*>(&v6), sizeof v6);
  if (result != 0 && errno != EINPROGRESS) close_file(socket);
  return socket;
}

// Over TCP, each message follows its size in two bytes.
std::string framed(std::string_view message) {
  return std::string{static_cast<char>(message.size() >> 8), static_cast<char>(message.size())}
      .append(message);
}

std::optional<std::string> take_frame(std::string& input) {
  if (input.size() < 2) return {};
  const std::size_t size =
      static_cast<std::uint8_t>(input[0]) * 256u + static_cast<std::uint8_t>(input[1]);
  if (input.size() < size + 2) return {};
  std::string message = input.substr(2, size);
  input.erase(0, size + 2);
  return message;
}

struct Channel {
  int socket = -1;
  std::string input{};
  std::string output{};
};

// A TCP connection of a client, or one UDP query. It waits for one socket at a time.
struct Exchange {
  Channel client{};  // For UDP it has no socket.
  sockaddr_in peer{};
  std::string message{};
  Query query{};
  std::vector<std::string> servers{};  // These have not been tried yet.
  std::string server{};
  std::chrono::milliseconds patience{};  // Then the next server is asked.
  Channel upstream{};
  ResolverClock::time_point deadline{};

  bool is_tcp() const { return client.socket >= 0; }
  bool is_forwarding() const { return upstream.socket >= 0; }
  Channel& active() { return is_forwarding() ? upstream : client; }
};

class TaskServer {
 public:
  TaskServer(const ResolverOptions& options, const ResolverFiles& files)
      : options_(options), files_(files), table_(files.directory) {}
  TaskServer(const TaskServer&) = delete;
  ~TaskServer() {
    for (Exchange& exchange : exchanges_) {
      close_file(exchange.client.socket);
      close_file(exchange.upstream.socket);
    }
  }

  // Returns false when it must stop.
  bool step() {
    const int listener = exchanges_.size() < exchanges_max ? files_.listener : -1;
    std::vector<pollfd> files{
        {files_.stop, POLLIN, 0}, {files_.datagrams, POLLIN, 0}, {listener, POLLIN, 0}};
    for (Exchange& exchange : exchanges_) {
      const Channel& channel = exchange.active();
      files.push_back(
          {channel.socket, static_cast<short>(channel.output.empty() ? POLLIN : POLLOUT), 0});
    }
    ::poll(files.data(), files.size(), exchanges_.empty() ? -1 : 100);
    now_ = ResolverClock::now();
    std::size_t index = 3;
    for (Exchange& exchange : exchanges_) advance(exchange, files[index++].revents != 0);
    if (files[1].revents != 0) receive_query();
    if (files[2].revents != 0) {
      const int socket = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
      exchanges_.push_back({.client = {.socket = socket}, .deadline = now_ + idle_timeout});
    }
    exchanges_.remove_if([](Exchange& exchange) { return exchange.active().socket < 0; });
    return files[0].revents == 0;
  }

 private:
  void receive_query() {
    Exchange& exchange = exchanges_.emplace_back();
    socklen_t peer_size = sizeof exchange.peer;
    const ssize_t size = ::recvfrom(files_.datagrams, buffer_.data(), buffer_.size(), 0,
                                    reinterpret_cast<sockaddr*>(&exchange.peer), &peer_size);
    if (size > 0) begin(exchange, std::string(buffer_.data(), static_cast<std::size_t>(size)));
  }

  void advance(Exchange& exchange, bool is_ready) {
    const bool is_alive = now_ < exchange.deadline && (!is_ready || transfer(exchange.active()));
    if (exchange.is_forwarding()) {
      if (now_ >= exchange.deadline) silent_until_[exchange.server] = now_ + silent_server_pause;
      is_alive ? take_response(exchange) : forward(exchange);
    } else if (!is_alive) {
      close_file(exchange.client.socket);
    }
    if (!exchange.is_tcp() || exchange.is_forwarding() || !exchange.client.output.empty()) return;
    if (auto message = take_frame(exchange.client.input)) begin(exchange, *std::move(message));
  }

  // Returns false if the connection is over.
  bool transfer(Channel& channel) {
    std::string& output = channel.output;
    const ssize_t size = output.empty()
                             ? ::recv(channel.socket, buffer_.data(), buffer_.size(), 0)
                             : ::send(channel.socket, output.data(), output.size(), MSG_NOSIGNAL);
    if (size <= 0) return size < 0 && (errno == EAGAIN || errno == EINTR);
    if (output.empty()) channel.input.append(buffer_.data(), static_cast<std::size_t>(size));
    output.erase(0, static_cast<std::size_t>(size));
    return true;
  }

  void begin(Exchange& exchange, std::string message) {
    auto query = parse_query(message);
    if (!query) return close_file(exchange.client.socket);
    exchange.query = *std::move(query);
    const std::string_view table = table_.text();
    update_scope(table, options_.scope, options_.forwards);
    if (auto response = answer_task(exchange.query, options_.scope, table)) {
      return respond(exchange, *std::move(response));
    }
    if (!options_.forwards) return respond(exchange, {.code = ResponseCode::name_error});
    if (exchanges_.size() <= exchanges_max) choose_servers(exchange);
    exchange.message = std::move(message);
    forward(exchange);
  }

  void choose_servers(Exchange& exchange) {
    int file = ::open("/etc/resolv.conf", O_RDONLY | O_CLOEXEC);
    const ssize_t size = file < 0 ? 0 : ::read(file, buffer_.data(), buffer_.size());
    close_file(file);
    const std::string_view text(buffer_.data(), size < 0 ? 0 : static_cast<std::size_t>(size));
    const ResolverOptions machine = parse_resolver_options(text);
    std::vector<std::string>& servers = exchange.servers;
    servers = options_.servers.empty() ? machine.servers : options_.servers;
    if (servers.empty()) servers.emplace_back("127.0.0.1");  // The C library has this default.
    std::erase_if(silent_until_, [this](const auto& one) { return one.second <= now_; });
    std::ranges::stable_partition(
        servers, [this](const std::string& one) { return !silent_until_.contains(one); });
    // The task sees only this server, so all others must get their turn within its timeout.
    const std::chrono::milliseconds timeout = std::chrono::seconds(
        options_.timeout_seconds.value_or(machine.timeout_seconds.value_or(5)));
    exchange.patience =
        std::min(next_server_after, timeout / std::min<std::int64_t>(std::ssize(servers), 3));
  }

  // Sends the query to the next server.
  void forward(Exchange& exchange) {
    close_file(exchange.upstream.socket);
    std::vector<std::string>& servers = exchange.servers;
    while (!exchange.is_forwarding()) {
      if (servers.empty()) return respond(exchange, {.code = ResponseCode::server_failure});
      exchange.upstream = {
          .socket = connect_upstream(servers.front(), exchange.is_tcp() ? SOCK_STREAM : SOCK_DGRAM),
          .output = exchange.is_tcp() ? framed(exchange.message) : exchange.message};
      exchange.server = std::move(servers.front());
      servers.erase(servers.begin());
    }
    exchange.deadline = now_ + (servers.empty() ? last_server_timeout : exchange.patience);
  }

  void take_response(Exchange& exchange) {
    std::string& input = exchange.upstream.input;
    const std::string response =
        exchange.is_tcp() ? take_frame(input).value_or("") : std::exchange(input, {});
    // The header begins with the id, and its fourth byte has the response code.
    if (response.size() < 4 || response.compare(0, 2, exchange.message, 0, 2) != 0) return;
    const auto code = static_cast<ResponseCode>(response[3] & 0xf);
    const bool has_failed = code == ResponseCode::server_failure || code == ResponseCode::refused;
    has_failed && !exchange.servers.empty() ? forward(exchange) : send(exchange, response);
  }

  void respond(Exchange& exchange, DnsResponse response) {
    response.offers_recursion = true;
    send(exchange, encode(exchange.query, response,
                          exchange.is_tcp() ? message_size_max : datagram_size_of(exchange.query)));
  }

  void send(Exchange& exchange, std::string_view response) {
    close_file(exchange.upstream.socket);
    exchange.deadline = now_ + idle_timeout;
    if (exchange.is_tcp()) {
      exchange.client.output = framed(response);
      return;
    }
    ::sendto(files_.datagrams, response.data(), response.size(), 0,
             reinterpret_cast<const sockaddr*>(&exchange.peer), sizeof exchange.peer);
  }

  ResolverOptions options_;
  const ResolverFiles files_;
  MappedTable table_;
  std::list<Exchange> exchanges_;
  std::map<std::string, ResolverClock::time_point> silent_until_;
  ResolverClock::time_point now_;
  std::array<char, message_size_max> buffer_;  // Uninitialized, so unused pages cost no memory.
};

}  // namespace

ResolverOptions parse_resolver_options(std::string_view text) {
  ResolverOptions options;
  for (std::string_view value : split(text, "\n")) {
    const std::string_view key = value.substr(0, value.find_first_of(" \t"));
    value.remove_prefix(std::min(value.find_first_not_of(" \t", key.size()), value.size()));
    if (key == "directory") options.directory = value;
    if (key == "project") options.scope.project = value;
    if (key == "own") options.scope.own_names.emplace_back(value);
    if (key == "direct") options.scope.has_direct_names = true;
    if (key == "name") options.scope.direct_names.emplace_back(value);
    if (key == "segment") options.scope.segments.emplace_back(value);
    if (key == "task") options.scope.task = value;
    if (const std::size_t sign = value.find('='); key == "link" && sign != value.npos)
      options.scope.links.emplace(value.substr(0, sign), value.substr(sign + 1));
    if (key == "internal") options.forwards = false;
    constexpr std::string_view timeout = "timeout:";
    if (const std::size_t at = value.rfind(timeout); key == "options" && at != value.npos) {
      std::string_view rest = value.substr(at + timeout.size());
      const int seconds = take_number<int>(rest).value_or(0);
      options.timeout_seconds = std::clamp(seconds, 1, 30);  // The C library has these limits.
    }
    if (key == "nameserver") {
      options.servers.emplace_back(value.substr(0, value.find_first_of(" \t\r#;")));
    }
  }
  return options;
}

void run_resolver(const ResolverOptions& options, const ResolverFiles& files) {
  TaskServer server(options, files);
  while (server.step()) {
  }
}

}  // namespace cluster::dns
