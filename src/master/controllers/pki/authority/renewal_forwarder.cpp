#include "master/controllers/pki/authority/renewal_forwarder.hpp"

#include <utility>

namespace cluster::pki {
namespace {

constexpr std::size_t forwarded_renewals_max = 64;

}  // namespace

RenewalForwarder::RenewalForwarder(runtime::Transport& transport, IsMaster is_master,
                                   Respond respond)
    : transport_(transport), is_master_(std::move(is_master)), respond_(std::move(respond)) {}

RenewalForwarder::~RenewalForwarder() {
  for (const auto& [id, call] : calls_) transport_.close(id);
}

void RenewalForwarder::forward(SessionId agent, Request request, const Endpoint& leader) {
  if (calls_.size() >= forwarded_renewals_max) return respond_(agent, std::nullopt);
  calls_.emplace(transport_.dial(leader, runtime::Lane::enrollment, *this),
                 Call{agent, std::move(request)});
}

void RenewalForwarder::cancel(SessionId agent) {
  for (const auto& [id, call] : calls_) {
    if (call.agent == agent) transport_.close(id);
  }
  std::erase_if(calls_, [&](const auto& one) { return one.second.agent == agent; });
}

void RenewalForwarder::on_open(SessionId id, const Endpoint&) {
  if (!is_master_(id)) return finish(id, std::nullopt);
  transport_.send(id, Bytes(encode_record(Request())));
}

void RenewalForwarder::on_message(SessionId id, Bytes bytes) {
  auto response = decode_record<Response>(bytes.view());
  if (!response) return finish(id, std::nullopt);
  Call& call = calls_.at(id);
  if (std::exchange(call.is_sent, true)) return finish(id, *std::move(response));
  transport_.send(id, Bytes(encode_record(call.request)));
}

void RenewalForwarder::on_close(SessionId id, const Error&) { finish(id, std::nullopt); }

void RenewalForwarder::finish(SessionId id, std::optional<Response> response) {
  transport_.close(id);
  respond_(calls_.extract(id).mapped().agent, std::move(response));
}

}  // namespace cluster::pki
