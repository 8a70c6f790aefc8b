#include "agentlib/network/dns/server.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/net/datagram_socket.hpp"
#include "runtime/net/sessions/watched_socket.hpp"
#include "runtime/net/socket.hpp"
#include "runtime/net/threads/node_loop.hpp"

namespace cluster::dns {
namespace {

constexpr std::size_t connections_max = 1000;
constexpr Duration silence_max = std::chrono::seconds(10);  // Idle connections are closed then.
constexpr Duration check_interval = std::chrono::seconds(2);
constexpr int portion = 64;  // Datagrams and connections that are handled in a row.
constexpr int port_tries = 20;

// Answers the questions of all clients. Used on the server's thread.
struct Answerer {
  std::string answer(ByteView message, bool is_datagram) {
    const auto query = parse_query(message);
    if (!query) return {};
    const DnsResponse response =
        zone ? zone->answer(*query, random) : DnsResponse{.code = ResponseCode::server_failure};
    return encode(*query, response, is_datagram ? datagram_size_of(*query) : message_size_max);
  }

  std::shared_ptr<const Zone> zone;  // Null: it is not known yet.
  Random random{system_random()};
};

// A TCP connection. Each message in both directions follows its size in two bytes.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(net::WatchedSocket socket, Answerer& answerer)
      : socket_(std::move(socket)), answerer_(answerer) {}

  void start() { wait(); }
  bool is_over(Time now) const { return is_closed_ || active_ + silence_max <= now; }
  void close() {
    is_closed_ = true;
    socket_.close();
  }

 private:
  // Reads nothing while a response is not sent completely.
  void wait() {
    auto go_on = [self = shared_from_this()](const asio::error_code&) { self->go_on(); };
    output_.empty() ? socket_.wait_readable(std::move(go_on))
                    : socket_.wait_writable(std::move(go_on));
  }

  void go_on() {
    if (is_closed_) return;
    active_ = net::steady_now();
    if (output_.empty() ? !read() : !write()) return close();
    while (output_.empty() && has_message()) {
      const std::size_t size = message_size();
      const std::string response = answerer_.answer(ByteView(input_).substr(2, size), false);
      input_.erase(0, size + 2);
      if (response.empty()) return close();
      output_ += static_cast<char>(response.size() >> 8);
      output_ += static_cast<char>(response.size() & 0xff);
      output_ += response;
      if (!write()) return close();
    }
    wait();
  }

  std::size_t message_size() const {
    return static_cast<std::size_t>(static_cast<std::uint8_t>(input_[0]) << 8 |
                                    static_cast<std::uint8_t>(input_[1]));
  }
  bool has_message() const { return input_.size() >= 2 && input_.size() >= message_size() + 2; }

  // Both return false if the connection is over.
  bool read() {
    char buffer[4096];
    const auto size = ::recv(socket_.get(), buffer, sizeof buffer, 0);
    if (size < 0) return errno == EAGAIN || errno == EINTR;
    input_.append(buffer, static_cast<std::size_t>(size));
    return size > 0;
  }
  bool write() {
    const auto size = ::send(socket_.get(), output_.data(), output_.size(), MSG_NOSIGNAL);
    if (size < 0) return errno == EAGAIN || errno == EINTR;
    output_.erase(0, static_cast<std::size_t>(size));
    return true;
  }

  net::WatchedSocket socket_;
  Answerer& answerer_;
  std::string input_;
  std::string output_;
  Time active_ = net::steady_now();
  bool is_closed_ = false;
};

struct Sockets {
  net::Descriptor stream;
  net::Descriptor datagram;
};

Result<Sockets> open_sockets(const Endpoint& listen) {
  for (int tries = 1;; ++tries) {
    auto stream = net::open_listener(listen);
    if (!stream) return std::move(stream).error();
    const Endpoint same{listen.host, net::local_endpoint(stream->get()).port};
    auto datagram = net::open_datagram_socket(same);
    if (datagram) return Sockets{*std::move(stream), *std::move(datagram)};
    // The system chose a port that is free for TCP only.
    const bool may_retry = listen.port == 0 && datagram.error().code == Errc::address_in_use;
    if (!may_retry || tries == port_tries) return std::move(datagram).error();
  }
}

}  // namespace

struct DnsServer::Impl {
  void wait_datagram() {
    datagrams.wait_readable([this](const asio::error_code&) {
      if (is_stopped) return;
      net::DatagramRoute route;
      for (int i = 0; i < portion; ++i) {
        const auto size = net::receive_datagram(datagrams.get(), buffer, route);
        if (size < 0) break;
        const ByteView message(buffer.data(), static_cast<std::size_t>(size));
        const std::string response = answerer.answer(message, true);
        if (!response.empty()) net::send_datagram(datagrams.get(), response, route);
      }
      wait_datagram();
    });
  }

  void wait_connection() {
    listener.wait_readable([this](const asio::error_code&) {
      if (!is_stopped) accept_some();
    });
  }
  void accept_some() {
    is_accepting = false;
    for (int i = 0; i < portion; ++i) {
      // Further clients wait until `check` has closed a connection.
      if (connections.size() >= connections_max) return;
      auto [socket, number] = net::accept_connection(listener.get());
      if (number == EINTR || number == ECONNABORTED) continue;
      if (number == EAGAIN) break;
      if (number != 0) return;  // Mostly EMFILE: `check` tries again.
      net::WatchedSocket watched(loop.io());
      if (!watched.watch(std::move(socket))) continue;
      auto connection = std::make_shared<Connection>(std::move(watched), answerer);
      connections.insert(connection);
      connection->start();
    }
    is_accepting = true;
    wait_connection();
  }

  void check() {
    const Time now = net::steady_now();
    std::erase_if(connections, [now](const std::shared_ptr<Connection>& connection) {
      if (!connection->is_over(now)) return false;
      connection->close();
      return true;
    });
    if (!is_accepting) accept_some();
    checks->set(now + check_interval);
  }

  void begin() {
    checks = loop.alarms().make_alarm([this] { check(); });
    checks->set(net::steady_now() + check_interval);
    wait_datagram();
    accept_some();
  }
  void stop() {
    is_stopped = true;
    datagrams.close();
    listener.close();
    checks.reset();
    for (const auto& connection : connections) connection->close();
  }

  net::NodeLoop loop;
  Answerer answerer;
  net::WatchedSocket datagrams{loop.io()};
  net::WatchedSocket listener{loop.io()};
  Endpoint endpoint;
  std::vector<char> buffer = std::vector<char>(datagram_size_max);
  std::set<std::shared_ptr<Connection>> connections;
  std::unique_ptr<runtime::Alarm> checks;
  bool is_accepting = false;
  bool is_stopped = false;
};

Result<std::unique_ptr<DnsServer>> DnsServer::start(const Endpoint& listen) {
  auto sockets = open_sockets(listen);
  if (!sockets) return std::move(sockets).error();
  auto impl = std::make_unique<Impl>();
  impl->endpoint = net::local_endpoint(sockets->stream.get());
  if (!impl->listener.watch(std::move(sockets->stream)) ||
      !impl->datagrams.watch(std::move(sockets->datagram))) {
    return Error{Errc::failed, "the system can't watch another socket"};
  }
  impl->loop.start("cluster-dns");
  impl->loop.post([self = impl.get()] { self->begin(); });
  return std::unique_ptr<DnsServer>(new DnsServer(std::move(impl)));
}

DnsServer::DnsServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

DnsServer::~DnsServer() {
  impl_->loop.stop([this] { impl_->stop(); });
}

Endpoint DnsServer::endpoint() const { return impl_->endpoint; }

void DnsServer::set(std::shared_ptr<const Zone> zone) {
  impl_->loop.post([self = impl_.get(), zone = std::move(zone)]() mutable {
    self->answerer.zone = std::move(zone);
  });
}

}  // namespace cluster::dns
