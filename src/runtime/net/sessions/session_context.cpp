#include "runtime/net/sessions/session_context.hpp"

#include <algorithm>
#include <utility>

#include "runtime/net/sessions/tcp_session.hpp"
#include "runtime/net/threads/alarm.hpp"

namespace cluster::net {
namespace {

constexpr std::size_t remembered_min = 4096;
constexpr Duration handshake_catch_up_max = std::chrono::milliseconds(50);

}  // namespace

Metrics TcpCounters::metrics() const {
  auto counter = [](const char* name, const char* help, const Counter& value) {
    return Metric{name, help, Metric::Kind::counter, static_cast<double>(value.get())};
  };
  Metric open{"cluster_net_sessions", "Sessions that are connected now.", Metric::Kind::gauge,
              static_cast<double>(sessions.get())};
  return {
      open,
      counter("cluster_net_accepted_total", "Connections accepted.", accepted),
      counter("cluster_net_dialed_total", "Sessions dialed.", dialed),
      counter("cluster_net_dials_failed_total", "Dials that reached no peer.", dials_failed),
      counter("cluster_net_received_bytes_total", "Bytes received.", bytes_received),
      counter("cluster_net_sent_bytes_total", "Bytes sent.", bytes_sent),
      counter("cluster_net_received_frames_total", "Messages received.", frames_received),
      counter("cluster_net_sent_frames_total", "Messages queued to be sent.", frames_sent),
      counter("cluster_net_garbage_total", "Sessions dropped because they broke the protocol.",
              garbage),
      counter("cluster_net_refused_total", "Sessions refused: nobody serves their lane.", refused),
      counter("cluster_net_overloaded_total", "Sessions closed because their peer did not read.",
              overloaded),
      counter("cluster_net_accept_pauses_total", "Times that accepting had to pause.",
              accept_pauses),
      counter("cluster_net_tls_handshakes_total", "TLS handshakes that succeeded.", tls_handshakes),
      counter("cluster_net_tls_resumed_total", "Those that resumed an earlier session.",
              tls_resumed),
      counter("cluster_net_tls_failed_total",
              "Sessions that ended because their ends do not trust or understand each other.",
              tls_failed),
      counter(
          "cluster_net_tls_deferred_total",
          "Agents that were told to connect again, because there was no time for their handshake.",
          tls_deferred),
  };
}

SessionContext::SessionContext(NodeLoop& node_loop, TcpOptions tcp_options, const Security& chosen,
                               Logger pen, FindHandler find, Forget forget_session)
    : loop(node_loop),
      io(node_loop.io()),
      options(tcp_options),
      logger(std::move(pen)),
      find_handler(std::move(find)),
      forget(std::move(forget_session)),
      lookups(io, options.resolver, options.lookups),
      read_buffer(128 * 1024),
      is_chosen_(std::holds_alternative<Insecure>(chosen)),
      ack_timer_(io) {
  if (const auto* with = std::get_if<Tls>(&chosen)) use_certificates(with->certificates);
}

bool SessionContext::use_certificates(const std::shared_ptr<CertificateSource>& source) {
  if (is_chosen_ || source == nullptr) return !is_chosen_;  // Null chooses nothing.
  // Static objects are destroyed at exit in reverse order. Starting OpenSSL here ensures that a
  // static runtime is destroyed before OpenSSL.
  OpensslUse use;
  // The buffer is larger than a read, because the data may complete a record that began earlier.
  plain_buffer.resize(read_buffer.size() + 32 * 1024);
  tls_ = std::make_unique<TlsContexts>(source, logger);
  is_chosen_ = true;
  return true;
}

Result<std::shared_ptr<TlsContext>> SessionContext::security() {
  if (tls_) {
    OpensslUse use;
    if (!use) return Error{Errc::closed, "this process is exiting"};
    return tls_->current();
  }
  if (is_chosen_) return std::shared_ptr<TlsContext>();
  return Error{Errc::invalid_argument,
               "no security was chosen: connections need certificates (RuntimeOptions::security = "
               "cluster::Tls{...}; --certs DIR), or plain text by name (cluster::Insecure{}; "
               "--insecure)"};
}

const std::array<char, wire::frame_header_size>& SessionContext::frame_header(
    const SplitBytes& payload) {
  const bool is_worth_it = payload.body.empty() && payload.size() >= remembered_min;
  const bool is_known = payload.head.data() == framed_.data() && payload.size() == framed_.size();
  if (is_worth_it && is_known) return frame_header_;
  framed_ = is_worth_it ? payload.head : Bytes();
  frame_header_ = wire::encode_frame_header(payload);
  return frame_header_;
}

std::shared_ptr<void> SessionContext::count_anonymous(const std::string& host) {
  constexpr std::size_t of_host_max = 500;
  constexpr std::size_t total_max = 10'000;
  if (anonymous_->size() >= total_max || anonymous_->count(host) >= of_host_max) return nullptr;
  return {anonymous_.get(),
          [all = anonymous_, own = anonymous_->insert(host)](void*) { all->erase(own); }};
}

void SessionContext::flush_later(std::shared_ptr<TcpSession> session) {
  if (SocketBacklog* backlog = session->backlog()) return backlog->flush_later(std::move(session));
  to_flush_.push_back(std::move(session));
  if (to_flush_.size() == 1) loop.post_after_portion(lifeline.guard([this] { flush_now(); }));
}

void SessionContext::flush_now() {
  framed_ = {};
  flushing_.swap(to_flush_);
  for (auto& session : flushing_) session->flush();
  flushing_.clear();
}

void SessionContext::shake_hands_later(HandshakePriority priority, HandshakeQueue::FirstStep step) {
  handshakes_.add(steady_now(), priority, std::move(step));
  post_handshakes();
}

void SessionContext::defer_handshakes(Duration time) {
  handshakes_.defer_until(steady_now() + time);
}

void SessionContext::continue_handshake_later(std::function<void()> step) {
  handshakes_.add_continuation(std::move(step));
  post_handshakes();
}

void SessionContext::post_handshakes() {
  if (handshakes_.empty() || std::exchange(are_handshakes_posted_, true)) return;
  asio::post(io, [this] { run_handshakes(); });
}

// The node loop runs posted callbacks and writes the log when Asio has nothing ready. The pause
// between two turns gives it that moment.
void SessionContext::run_handshakes() {
  handshakes_.run_turn(steady_now);
  are_handshakes_posted_ = !handshakes_.empty();
  if (!are_handshakes_posted_) return;
  handshake_timer_.expires_after(HandshakeQueue::turn_max / 10);
  handshake_timer_.async_wait(lifeline.guard([this](const asio::error_code& failure) {
    if (failure) return;
    // Handshakes get as much time as other work has taken, or a busy thread would finish none.
    const auto delay = asio::steady_timer::clock_type::now() - handshake_timer_.expiry();
    const Duration away = std::min(std::chrono::floor<Duration>(delay), handshake_catch_up_max);
    const Time until = steady_now() + away;
    for (auto turns = away / HandshakeQueue::turn_max; turns > 0 && steady_now() < until; --turns)
      handshakes_.run_turn(steady_now);
    run_handshakes();
  }));
}

void SessionContext::watch_acks(std::weak_ptr<TcpSession> session) {
  unacknowledged_.push_back(std::move(session));
  if (unacknowledged_.size() > 1) return;
  ack_timer_.expires_after(options.unanswered_max / 5);
  ack_timer_.async_wait([this](const asio::error_code& failure) {
    if (!failure) look_at_acks();
  });
}

void SessionContext::look_at_acks() {
  for (auto& watched : std::exchange(unacknowledged_, {})) {
    auto session = watched.lock();
    if (session && !session->is_acknowledged()) watch_acks(std::move(watched));
  }
}

void SessionContext::warn(std::string_view event, const Endpoint& peer, std::string_view why) {
  Time now = steady_now();
  if (warned_at_ != Time::min() && now - warned_at_ < std::chrono::seconds(1)) {
    ++unsaid_;
    return;
  }
  warned_at_ = now;
  logger.warning(event, "peer", peer, "why", why, "unsaid", std::exchange(unsaid_, 0));
}

}  // namespace cluster::net
