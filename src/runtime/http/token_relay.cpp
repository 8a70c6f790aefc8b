#include "runtime/http/token_relay.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <chrono>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/text/json_writer.hpp"
#include "cluster/text.hpp"
#include "runtime/http/client_connection.hpp"
#include "runtime/http/limits.hpp"
#include "runtime/http/relayed_head.hpp"
#include "runtime/net/threads/node_loop.hpp"
#include "runtime/net/unix_socket.hpp"

namespace cluster::http {

constexpr std::size_t relayed_requests_max = 100;  // For each socket.
constexpr Duration relay_connect_max = std::chrono::seconds(5);
constexpr Duration relay_sweep_interval = std::chrono::seconds(1);

struct RelayContext {
  net::NodeLoop loop;
  ClientContext clients{.io = loop.io()};
  std::optional<net::TlsContexts> tls;
};

// It reads from one side only while the other side has taken all earlier data.
class RelayedRequest : public std::enable_shared_from_this<RelayedRequest> {
 public:
  RelayedRequest(RelayContext& context, TokenRelay::Locate locate, net::WatchedSocket client)
      : context_(context), locate_(std::move(locate)), client_(std::move(client)) {}
  RelayedRequest(const RelayedRequest&) = delete;
  RelayedRequest& operator=(const RelayedRequest&) = delete;
  ~RelayedRequest() { close(); }

  bool is_over() const { return is_over_; }

  void await_input() {
    if (std::exchange(is_awaiting_input_, true)) return;
    client_.wait_readable(while_open([this](const asio::error_code&) { read_input(); }));
  }

  void refuse(const std::string& status, const std::string& why) {
    std::string body = "{\"message\":";
    append_json_string(why, body);
    body += "}\n";
    output_ = "HTTP/1.1 " + status +
              "\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: " +
              std::to_string(body.size()) + "\r\n\r\n" + body;
    if (server_) server_->close();
    end_output();
  }

  void check(Time now) {
    if (is_over_) return;
    pollfd hangup{.fd = client_.get(), .events = 0, .revents = 0};
    if (::poll(&hangup, 1, 0) > 0) return close();
    if (server_ && !server_->has_connected() && connect_until_ <= now)
      on_server_closed("timed out");
  }

 private:
  template <class F>
  struct WhileOpen {
    std::weak_ptr<RelayedRequest> request;
    F f;
    template <class... Arguments>
    void operator()(const Arguments&... arguments) const {
      if (const auto self = request.lock(); self && !self->is_over_) f(arguments...);
    }
  };
  template <class F>
  WhileOpen<F> while_open(F f) {
    return {weak_from_this(), std::move(f)};
  }

  void read_input() {
    auto& buffer = context_.clients.read_buffer;
    const ssize_t size = ::recv(client_.get(), buffer.data(), buffer.size(), 0);
    if (size == 0) return server_ ? server_->end_sending() : close();
    is_awaiting_input_ = false;
    if (size < 0) return errno == EAGAIN || errno == EINTR ? await_input() : close();
    const ByteView bytes(buffer.data(), static_cast<std::size_t>(size));
    if (server_) return server_->send(bytes);
    input_ += bytes;
    if (input_.find("\r\n\r\n") != std::string::npos) return locate();
    if (input_.size() <= HttpLimits().header_size_max) return await_input();
    refuse("431 Request Header Fields Too Large", "the request's head is too long");
  }

  void locate() {
    const auto next = while_open([this](const Result<RelayTarget>& found) { connect(found); });
    locate_([loop = context_.loop.executor(), next](const Result<RelayTarget>& target) {
      loop->execute([next, target] { next(target); });
    });
  }

  void connect(const Result<RelayTarget>& target) {
    if (!target) return refuse("503 Service Unavailable", target.error().context);
    const std::size_t size = input_.find("\r\n\r\n") + 4;
    const auto head = relayed_head(ByteView(input_).substr(0, size), target->token);
    if (!head) return refuse("400 Bad Request", "the request's head is malformed");
    address_ = to_string(target->server);
    if (target->uses_tls && !context_.tls) return on_server_closed("the agent has no certificate");
    auto tls = target->uses_tls ? context_.tls->current() : std::shared_ptr<net::TlsContext>();
    if (!tls) return on_server_closed(tls.error().context);
    connect_until_ = net::steady_now() + relay_connect_max;
    server_ = std::make_shared<ClientConnection>(context_.clients, target->server, *std::move(tls));
    server_->send(*head + std::exchange(input_, {}).substr(size));
    server_->start(
        {.on_data = while_open([this](ByteView bytes) { on_output(bytes); }),
         .on_closed = while_open([this](const Error& why) { on_server_closed(why.context); }),
         .on_drained = while_open([this] { await_input(); })});
  }

  void on_output(ByteView bytes) {
    has_response_ = true;
    output_ += bytes;
    write_output();
    if (is_blocked_) server_->pause();
  }

  void on_server_closed(const std::string& why) {
    if (has_response_) return end_output();
    refuse("502 Bad Gateway", "no response from the master at " + address_ + ": " + why);
  }

  void end_output() {
    has_response_ = is_output_complete_ = true;
    write_output();
  }

  void write_output() {
    while (!is_blocked_ && !output_.empty()) {
      const ssize_t size = ::send(client_.get(), output_.data(), output_.size(), MSG_NOSIGNAL);
      if (size >= 0) {
        output_.erase(0, static_cast<std::size_t>(size));
      } else if (errno == EAGAIN) {
        is_blocked_ = true;
        client_.wait_writable(while_open([this](const asio::error_code&) { on_writable(); }));
      } else if (errno != EINTR) {
        return close();
      }
    }
    if (output_.empty() && is_output_complete_) close();
  }

  void on_writable() {
    is_blocked_ = false;
    write_output();
    if (!is_blocked_ && server_) server_->resume();
  }

  void close() {
    is_over_ = true;
    client_.close();
    if (server_) server_->close();
  }

  RelayContext& context_;
  const TokenRelay::Locate locate_;
  net::WatchedSocket client_;
  std::shared_ptr<ClientConnection> server_;
  std::string address_;
  Time connect_until_{};
  std::string input_;  // It is kept until the server is known.
  std::string output_;
  bool is_awaiting_input_ = false;  // It stays true after the end of the input.
  bool is_blocked_ = false;
  bool has_response_ = false;
  bool is_output_complete_ = false;
  bool is_over_ = false;
};

class TokenRelay::Impl {
 public:
  explicit Impl(std::shared_ptr<CertificateSource> certificates) {
    if (certificates) context_.tls.emplace(std::move(certificates), Logger());
    context_.loop.start("cluster-relay");
    post([this] { alarm_ = context_.loop.alarms().make_alarm([this] { sweep(); }); });
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl() {
    context_.loop.stop([this] {
      alarm_.reset();
      listeners_.clear();
    });
  }

  void post(Callback work) { context_.loop.post(std::move(work)); }

  // The other functions are for the relay's thread.
  void add(const std::string& path, net::Descriptor socket, const Locate& locate) {
    net::WatchedSocket watched(context_.loop.io());
    if (!watched.watch(std::move(socket))) return;
    if (listeners_.empty()) alarm_->set(net::steady_now() + relay_sweep_interval);
    listeners_.insert_or_assign(path, Listener{std::move(watched), locate});
    accept(path);
  }
  void remove(const std::string& path) { listeners_.erase(path); }

 private:
  struct Listener {
    net::WatchedSocket socket;
    Locate locate;
    std::vector<std::shared_ptr<RelayedRequest>> requests{};
    bool is_paused = false;  // Accepting has failed, mostly for lack of descriptors.
  };

  void accept(const std::string& path) {
    Listener& listener = listeners_.at(path);
    auto [socket, number] = net::accept_connection(listener.socket.get());
    listener.is_paused = number != 0 && number != EAGAIN;
    if (listener.is_paused) return;
    listener.socket.wait_readable([this, path](const asio::error_code& error) {
      if (!error && listeners_.contains(path)) accept(path);
    });
    net::WatchedSocket client(context_.loop.io());
    if (number != 0 || !client.watch(std::move(socket))) return;
    auto request = std::make_shared<RelayedRequest>(context_, listener.locate, std::move(client));
    std::erase_if(listener.requests, [](const auto& one) { return one->is_over(); });
    if (listener.requests.size() >= relayed_requests_max)
      return request->refuse("503 Service Unavailable",
                             "too many requests are open at this socket");
    request->await_input();
    listener.requests.push_back(std::move(request));
  }

  void sweep() {
    const Time now = net::steady_now();
    for (auto& [path, listener] : listeners_) {
      for (const auto& request : listener.requests) request->check(now);
      std::erase_if(listener.requests, [](const auto& one) { return one->is_over(); });
      if (listener.is_paused) accept(path);
    }
    if (!listeners_.empty()) alarm_->set(now + relay_sweep_interval);
  }

  RelayContext context_;
  std::map<std::string, Listener> listeners_;
  std::unique_ptr<runtime::Alarm> alarm_;
};

TokenRelay::TokenRelay(std::shared_ptr<CertificateSource> certificates)
    : impl_(std::make_unique<Impl>(std::move(certificates))) {}

TokenRelay::~TokenRelay() = default;

Result<void> TokenRelay::listen(const std::string& path, Locate locate) {
  auto opened = net::open_unix_listener(path);
  if (!opened) return std::move(opened).error();
  impl_->post([impl = impl_.get(), path, find = std::move(locate),
               socket = std::make_shared<net::Descriptor>(*std::move(opened))] {
    impl->add(path, std::move(*socket), find);
  });
  return {};
}

void TokenRelay::close(const std::string& path) {
  impl_->post([impl = impl_.get(), path] { impl->remove(path); });
}

}  // namespace cluster::http
