#include "replog/own_ports.hpp"

#include <utility>

#include "replog/protocol/outdated_member.hpp"

namespace cluster::replog {
namespace {

runtime::PeerLinksOptions links_of(const Identity& identity, const OwnPortsOptions& options,
                                   PortUser& user) {
  runtime::PeerLinksOptions links;
  links.self = identity.member;
  links.members = options.members;
  links.addresses = options.addresses;
  links.on_lost = [&user](NodeId member) { user.on_lost(member); };
  links.on_slow_message = [&user](NodeId member) { user.on_slow_message(member); };
  return links;
}

}  // namespace

std::optional<Envelope> Authenticator::admit(const runtime::PeerIdentity& sender,
                                             const Bytes& bytes) {
  auto envelope = decode_envelope(bytes);
  if (!envelope) {
    refused_ += 1;
    log_.warning("dropped garbage", "why", envelope.error().message());
    return std::nullopt;
  }
  // Messages to ourselves never use the network. Another process that claims to be this member must
  // not vote for it.
  if (envelope->cluster != identity_.cluster || envelope->from == identity_.member) {
    refused_ += 1;
    log_.warning("refused a stranger", "from", envelope->from, "cluster", envelope->cluster);
    return std::nullopt;
  }
  if (!sender.may_be(envelope->from)) {
    refused_ += 1;
    log_.warning("refused an impostor", "claims", envelope->from, "certificate",
                 sender.names.empty() ? std::string("no name") : sender.names.front());
    return std::nullopt;
  }
  return *std::move(envelope);
}

bool Authenticator::check_version(const Envelope& envelope) {
  if (envelope.version >= log_protocol_version_min) {
    outdated_.erase(envelope.from);
    return true;
  }
  if (outdated_.insert(envelope.from).second)
    log_.error("refused a member", "why", outdated_member_refusal(to_field(envelope.from)));
  return false;
}

OwnPorts::OwnPorts(runtime::Host& host, std::shared_ptr<Store> store,
                   const OwnPortsOptions& options, PortUser& user, const Logger& log)
    : user_(user),
      authenticator_(store->identity(), log),
      committer_(
          host, [store](const std::vector<Change>& changes) { return store->commit(changes); },
          [this](Action action) { user_.perform(std::move(action)); },
          [this](const Error& why) { user_.on_disk_failed(why); },
          {bytes_of, options.group_bytes_max, count_of}),
      links_(host, options.listener, runtime::Lane::log, links_of(store->identity(), options, user),
             [this](runtime::SessionId session, const runtime::PeerIdentity& sender, Bytes bytes) {
               return on_message(session, sender, bytes);
             }) {}

bool OwnPorts::on_message(runtime::SessionId session, const runtime::PeerIdentity& sender,
                          const Bytes& bytes) {
  auto envelope = authenticator_.admit(sender, bytes);
  if (!envelope) return false;
  if (envelope->log) {  // Hosts of several logs use another lane.
    strays_ += 1;
    return false;
  }
  if (authenticator_.check_version(*envelope)) user_.on_envelope(session, *std::move(envelope));
  return true;
}

Metrics OwnPorts::metrics() const {
  Metrics metrics = links_.metrics();
  list_commits(committer_, metrics);
  return metrics;
}

}  // namespace cluster::replog
