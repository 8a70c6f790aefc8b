#include "client/network_backend.hpp"

#include <algorithm>
#include <utility>

#include "api/wire/member_messages.hpp"

namespace cluster::calls {
namespace {

constexpr Duration discovery_interval = std::chrono::minutes(1);
constexpr Duration forming_timeout = std::chrono::minutes(1);

}  // namespace

NetworkBackend::NetworkBackend(runtime::Host& host, std::vector<Endpoint> masters,
                               std::optional<Endpoint> socket)
    : host_(host),
      masters_(socket ? std::vector{*socket} : std::move(masters)),
      socket_(std::move(socket)),
      admin_(host, masters_, socket_) {
  if (masters_.empty()) admin_.add_masters({});
}

void NetworkBackend::add_master(const Endpoint& master) {
  masters_.push_back(master);
  admin_.add_masters({master});
}

std::vector<Endpoint> NetworkBackend::masters() const {
  std::vector<Endpoint> all = masters_;
  for (const Endpoint& master : discovered_) {
    if (std::ranges::count(all, master) == 0) all.push_back(master);
  }
  return all;
}

Op<wire::AdminBody> NetworkBackend::send(admin::Envelope envelope) {
  const bool is_for_masters =
      envelope.at ? std::ranges::count(masters_, *envelope.at) > 0 : !envelope.agent;
  if (!socket_ && is_for_masters) {
    if (masters_.empty()) envelope.timeout = std::max(envelope.timeout, forming_timeout);
    if (host_.now() >= discover_at_) discover_masters(envelope.token);
  }
  return admin_.send(std::move(envelope));
}

void NetworkBackend::discover_masters(const std::string& token) {
  discover_at_ = host_.now() + discovery_interval;
  admin_.ask(wire::GetStatus{}, discovery_interval, token)
      .then(lifeline_.guard([this](Result<wire::AdminBody> body) {
        const auto status = admin::expect<wire::MasterStatus>(std::move(body));
        if (!status) return;
        std::vector<Endpoint> others;
        for (const auto& member : status->members) {
          if (member.id != status->self) others.push_back(member.endpoint);
        }
        // The master that responded is known by some address; a discovered one must stay.
        std::erase_if(discovered_, [&](const Endpoint& known) {
          const auto member = std::ranges::find(status->members, known, &wire::MasterRow::endpoint);
          return member == status->members.end() || member->id != status->self;
        });
        discovered_.insert(discovered_.end(), others.begin(), others.end());
        admin_.add_masters(std::move(others));
      }));
}

}  // namespace cluster::calls
