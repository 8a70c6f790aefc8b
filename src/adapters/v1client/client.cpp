#include "adapters/v1client/client.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/random.hpp"

#include "adapters/v1client/record_decoder.hpp"

namespace cluster::v1client {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds connect_timeout{5};
constexpr seconds response_timeout{15};
constexpr seconds close_timeout{5};

Deadline in(milliseconds duration) { return std::chrono::steady_clock::now() + duration; }

// Returns the server in "//host:port/path" or "http://host:port/path".
Result<Endpoint> parse_location(std::string_view location) {
  const std::size_t begin = location.find("//");
  if (begin != std::string_view::npos) location.remove_prefix(begin + 2);
  return parse_endpoint(location.substr(0, location.find('/')));
}

}  // namespace

// One attempt to have a subscription, and the subscription.
struct Client::Session {
  Interrupt ended;
  Endpoint server{};
  std::string stream_id{};  // The subscription has this id.
};

Client::Client(ClientOptions options, std::unique_ptr<MasterFinder> finder,
               ClientObserver& observer)
    : options_(std::move(options)),
      finder_(std::move(finder)),
      observer_(observer),
      silence_max_(options_.silence_max),
      session_dialer_(options_.tls, options_.log),
      call_dialer_(options_.tls, options_.log),
      session_thread_([this] { run_sessions(); }),
      call_thread_([this] { run_calls(); }) {}

Client::~Client() {
  close();
  if (!wait_until_closed(close_timeout)) {
    const std::lock_guard lock(mutex_);
    calls_.clear();
    if (session_) session_->ended.raise();
  }
  call_thread_.join();
  session_thread_.join();
}

bool Client::subscribe(std::string call) {
  const std::lock_guard lock(mutex_);
  if (!is_connected_ || is_subscribed_ || subscribe_) return false;
  subscribe_ = std::move(call);
  changed_.notify_all();
  return true;
}

bool Client::send(std::string call) {
  const std::lock_guard lock(mutex_);
  if (!is_subscribed_ || is_closing_) return false;
  calls_.push_back(std::move(call));
  changed_.notify_all();
  return true;
}

bool Client::wait_until_sent(milliseconds timeout) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, timeout, [this] { return calls_.empty() && !is_sending_; });
}

void Client::reconnect() {
  const std::lock_guard lock(mutex_);
  if (session_) session_->ended.raise();
  changed_.notify_all();
}

void Client::close() {
  const std::lock_guard lock(mutex_);
  is_closing_ = true;
  changed_.notify_all();
}

bool Client::wait_until_closed(milliseconds timeout) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, timeout, [this] { return is_closed_; });
}

bool Client::is_closing() {
  const std::lock_guard lock(mutex_);
  return is_closing_;
}

std::shared_ptr<Client::Session> Client::begin_session() {
  std::unique_lock lock(mutex_);
  // Many clients lose the same server at the same time, so they wait differently long.
  const auto pause =
      milliseconds(system_random() % static_cast<std::uint64_t>(backoff_.count() + 1));
  changed_.wait_for(lock, pause, [this] { return is_closing_; });
  if (is_closing_) return nullptr;
  backoff_ = std::clamp(backoff_ * 2, milliseconds(100), options_.backoff_max);
  session_ = std::make_shared<Session>();
  return session_;
}

void Client::run_sessions() {
  while (const auto session = begin_session()) run_session(session);
}

void Client::run_session(const std::shared_ptr<Session>& session) {
  const auto server =
      redirect_ ? Result<Endpoint>(*std::exchange(redirect_, std::nullopt)) : finder_->next();
  if (!server) {
    options_.log.warning("found no master", "error", server.error().message());
    return end_session(*session);
  }
  session->server = *server;
  auto connection =
      HttpConnection::open(session_dialer_, *server, in(connect_timeout), session->ended);
  if (!connection) {
    options_.log.info("cannot connect", "server", *server, "error", connection.error().message());
    return end_session(*session);
  }
  bool is_new = false;
  {
    const std::lock_guard lock(mutex_);
    is_new = !std::exchange(is_connected_, true);
  }
  if (is_new) observer_.on_connected();

  while (true) {
    std::optional<std::string> call;
    {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [&] { return subscribe_ || is_closing_ || session->ended.is_raised(); });
      if (is_closing_ || session->ended.is_raised()) break;
      call = subscribe_;
    }
    if (!(*connection)->is_ready()) break;  // It was closed meanwhile. The next session subscribes.
    serve(**connection, *session, *call);
    const std::lock_guard lock(mutex_);
    if (subscribe_ || session->ended.is_raised()) break;
    // The server refused the call, so another one may follow.
  }
  end_session(*session);
}

// Subscribes, and passes the events on until the subscription is lost.
void Client::serve(HttpConnection& connection, Session& session, const std::string& call) {
  auto head = connection.post(options_.path, headers({}), call, in(response_timeout));
  if (!head) {
    options_.log.info("cannot subscribe", "server", session.server, "error",
                      head.error().message());
    return session.ended.raise();
  }
  if (head->status == 200) {
    {
      const std::lock_guard lock(mutex_);
      session.stream_id = head->header("mesos-stream-id");
      is_subscribed_ = true;
      subscribe_.reset();
    }
    const auto begin = std::chrono::steady_clock::now();
    read_events(connection);
    // A server that accepts and drops the client at once is not asked again and again.
    if (std::chrono::steady_clock::now() - begin > seconds(2)) backoff_ = milliseconds(0);
    return session.ended.raise();
  }
  if (head->status >= 300 && head->status < 400) {
    auto leader = parse_location(head->header("location"));
    options_.log.info("redirected", "from", session.server, "to", head->header("location"));
    if (leader) redirect_ = *leader;
    return session.ended.raise();
  }
  const auto body = connection.read_all(in(response_timeout));
  const std::string text = body ? *body : std::string();
  options_.log.warning("cannot subscribe", "server", session.server, "status", head->status, "text",
                       text);
  if (head->status == 404 || head->status >= 500) return session.ended.raise();
  {
    const std::lock_guard lock(mutex_);
    subscribe_.reset();
  }
  observer_.on_refused(Refusal{.call = call, .status = head->status, .text = text});
}

void Client::read_events(HttpConnection& connection) {
  RecordDecoder decoder;
  std::vector<std::string> events;
  for (;;) {
    auto data = connection.read(in(silence_max_.load()));
    if (is_closing()) return;
    if (!data || data->empty()) {
      return options_.log.info("lost the subscription", "error",
                               data ? "the server ended it" : data.error().message());
    }
    if (auto decoded = decoder.push(*data, events); !decoded) {
      return options_.log.warning("lost the subscription", "error", decoded.error().message());
    }
    for (auto& event : events) observer_.on_event(std::move(event));
    events.clear();
  }
}

// Ends what waits for the session, and tells the observer if a subscription or connection is lost.
void Client::end_session(Session& session) {
  const bool is_reconnecting = session.ended.is_raised();
  session.ended.raise();
  bool is_lost = false;
  {
    const std::lock_guard lock(mutex_);
    calls_.clear();
    // While a SUBSCRIBE is being repeated, the observer need not know which server gets it.
    is_lost = is_connected_ && (is_subscribed_ || (is_reconnecting && !subscribe_));
    is_subscribed_ = false;
    if (is_lost) is_connected_ = false;
    changed_.notify_all();
  }
  if (is_lost) observer_.on_disconnected();
}

void Client::run_calls() {
  std::shared_ptr<Session> session;
  std::unique_ptr<HttpConnection> connection;
  for (;;) {
    std::string call;
    {
      std::unique_lock lock(mutex_);
      is_sending_ = false;
      changed_.notify_all();
      changed_.wait(lock, [this] { return !calls_.empty() || is_closing_; });
      if (calls_.empty()) break;
      call = std::move(calls_.front());
      calls_.pop_front();
      is_sending_ = true;
      if (session != session_) {
        connection.reset();  // Before its interrupt.
        session = session_;
      }
    }
    if (auto delivered = deliver(call, *session, connection); !delivered) {
      options_.log.info("cannot send a call", "server", session->server, "error",
                        delivered.error().message());
      connection.reset();
      session->ended.raise();  // The framework must learn that a call may be lost.
    }
  }
  connection.reset();
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  if (session_) session_->ended.raise();
  changed_.notify_all();
}

Result<void> Client::deliver(const std::string& call, Session& session,
                             std::unique_ptr<HttpConnection>& connection) {
  if (!connection || !connection->is_ready()) {
    auto opened =
        HttpConnection::open(call_dialer_, session.server, in(connect_timeout), session.ended);
    if (!opened) return std::move(opened).error();
    connection = *std::move(opened);
  }
  auto head =
      connection->post(options_.path, headers(session.stream_id), call, in(response_timeout));
  if (!head) return std::move(head).error();
  auto text = connection->read_all(in(response_timeout));
  if (!text) return std::move(text).error();
  if (head->status >= 300) {
    options_.log.warning("a call was refused", "server", session.server, "status", head->status,
                         "text", *text);
    observer_.on_refused(Refusal{.call = call, .status = head->status, .text = *text});
  }
  return {};
}

HttpHeaders Client::headers(const std::string& stream_id) const {
  HttpHeaders result{{"Content-Type", "application/x-protobuf"},
                     {"Accept", "application/x-protobuf"}};
  if (!stream_id.empty()) result.emplace_back("Mesos-Stream-Id", stream_id);
  if (!options_.authorization.empty()) result.emplace_back("Authorization", options_.authorization);
  return result;
}

}  // namespace cluster::v1client
