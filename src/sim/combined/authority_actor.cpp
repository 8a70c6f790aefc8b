// Gives the cluster a CA, rotates it and revokes agents. Machines join and renew their certificates
// at the leader, whose responses may be lost. Their other connections use no certificates.
//
// A rotation locks out no master and no agent that stays registered. A token is used no more often
// than it may, and a revoked key gets no certificate. After the faults, the rotation ends, all
// machines have valid certificates, and exactly the agents that are gone are revoked.
#include <algorithm>
#include <set>

#include "api/pki/token.hpp"
#include "api/wire/identity_messages.hpp"
#include "master/controllers/pki/authority/leader.hpp"
#include "master/needed_volumes.hpp"
#include "sim/combined/actors.hpp"
#include "sim/combined/plain_signer.hpp"

namespace cluster::sim {
namespace {

class AuthorityActor final : public Actor {
 public:
  explicit AuthorityActor(Scene& scene) : scene_(scene) {}

  void surround(SimMaster&, master::Surroundings& outside) override {
    outside.signer = signer_;
    outside.random_bytes = [this](std::size_t size) -> Result<std::string> {
      std::string bytes(size, '\0');
      for (char& byte : bytes) byte = static_cast<char>(scene_.below(256));
      return bytes;
    };
  }

  void act(const ClusterState& state) override {
    if (!is_founded(state)) return;
    if (scene_.sometimes(25)) scene_.request(wire::ChangeAuthorityRequest{.rotates = true});
    for (const SimMaster& master : scene_.cluster.masters()) {
      if (master.is_up) maintain(state, master.name, "");
    }
    for (const SimAgent& agent : scene_.cluster.agents()) {
      const SimMaster* leader = scene_.cluster.leader();
      if (leader == nullptr || !scene_.cluster.can_reach(leader->process.id, agent)) continue;
      const AgentId& id = agent.disk.identity.agent;
      const auto token = pki::decode_token(scene_.join_tokens[id]);
      maintain(state, key_of(id), token ? token->secret : shared_secret);
      if (scene_.sometimes(800)) scene_.request(wire::RevokeIdentityRequest{key_of(id)});
    }
    // The masters leave it to an operator to give up the data of a revoked agent.
    for (const auto& [id, agent] : state.agents()) {
      if (revoked_.contains(key_of(id)) && !master::loss_of_removal(state, {}, id).empty())
        scene_.cluster.propose(DeclareGone{id, "the operator said so", scene_.right_time()});
    }
    if (!used_secret_.empty() && scene_.sometimes(10)) maintain(state, "latecomer", used_secret_);
    if (!revoked_.empty() && scene_.sometimes(10))
      send(*revoked_.begin(), {.verb = pki::Verb::renew});
  }

  void on_event(const ClusterEvent& event, const ClusterState& state) override {
    if (event.kind == ClusterEvent::Kind::agent_lost) present_.erase(key_of(event.agent));
    if (event.kind != ClusterEvent::Kind::document_changed) return;
    if (documents::authority.has_name(event.document)) check_rotation(state);
    const auto id = documents::identities.key_of(event.document);
    if (!id) return;
    const auto stored = documents::identities.find(state, *id);
    const pki::IdentityRecord& identity = stored.or_empty();
    if (identity.info.is_revoked && revoked_.insert(*id).second)
      scene_.coverage.count("an agent was revoked");
    if (!identity.info.is_revoked && revoked_.contains(*id))
      scene_.violated("the revocation of " + *id + " was undone");
    const auto token = documents::join_tokens.find(state, pki::id_of(identity.token));
    if (token && token->info.uses == 1 &&
        token_users_.emplace(identity.token, *id).first->second != *id)
      scene_.violated("the join token of a pool's machine was used twice");
  }

  std::string unsettled(const ClusterState& state) override {
    const auto authority = documents::authority.find(state);
    if (!authority || authority->stage != RotationStage::none)
      return "the CA is missing or rotates";
    const auto revocations = documents::revocations.find(state);
    const auto& published = revocations.or_empty().revoked;
    for (const auto& [id, agent] : state.agents()) {
      const std::string key = key_of(id);
      const bool has_left = agent.state == AgentRecord::State::gone;
      if (has_left && !documents::identities.find(state, key)) continue;
      if (has_left != (std::ranges::count(published, key) > 0))
        return id.value() + (has_left ? " is gone, but not revoked" : " is revoked, but not gone");
      if (!has_left &&
          (!is_accepted(key, *authority) || holders_[key].expires_at < scene_.right_time()))
        return id.value() + " has no valid certificate";
    }
    return {};
  }

 private:
  static constexpr const char* shared_secret = "for all agents";
  static constexpr std::chrono::seconds lifetime{180};

  struct Holder {
    std::string certificate;
    WallTime expires_at{};
    pki::Trust trust;
    Time busy_until{};
    bool needs_other_token = false;
  };

  // The CA names an agent after its key.
  static std::string key_of(const AgentId& agent) {
    return agent.value().substr(agent.value().find('-') + 1);
  }

  // Stores what `cluster create` and the joins of masters leave, one step in each call.
  bool is_founded(const ClusterState& state) {
    const WallTime now = scene_.right_time();
    if (!documents::authority.find(state)) {
      for (const SimMaster& master : scene_.cluster.masters()) {
        const IdentityInfo info{.id = master.name,
                                .kind = IdentityKind::master,
                                .name = std::to_string(master.peer.id.value())};
        scene_.cluster.propose(
            documents::identities.write(info.id, {.info = info, .key = info.id}, 0, now));
      }
      const pki::NewRoot first = signer_->make_root({}, now).value();
      scene_.cluster.propose(
          documents::authority.write("",
                                     {.roots = {first.root},
                                      .signing_key = first.key,
                                      .settings = {lifetime, pki::default_grace}},
                                     0, now));
      return false;
    }
    const std::string hash = sha256_hex(shared_secret);
    if (documents::join_tokens.find(state, pki::id_of(hash))) return true;
    // Nobody replaces this token, and the leader's clock may be days behind.
    scene_.request(wire::AddJoinTokenRequest{.hash = hash, .lifetime = std::chrono::days(7)});
    return false;
  }

  // Joins, renews, or confirms a step of a rotation, if one of these is due. Masters have no
  // secret.
  void maintain(const ClusterState& state, const std::string& key, const std::string& secret) {
    const Holder& holder = holders_[key];
    if (scene_.world.now() < holder.busy_until) return;
    if (holder.certificate.empty() && !secret.empty())
      return send(key, {.verb = pki::Verb::join,
                        .secret = holder.needs_other_token ? shared_secret : secret});
    const bool has_confirmed = documents::identities.find(state, key).or_empty().step ==
                               documents::authority.find(state)->step;
    if (!has_confirmed || holder.expires_at < scene_.right_time() + lifetime / 3)
      send(key, {.verb = pki::Verb::renew, .step = holder.trust.step});
  }

  void send(const std::string& key, const pki::Request& request) {
    const SimMaster* master = scene_.cluster.leader();
    auto* authority = master == nullptr ? nullptr : master->controllers->find<pki::Leader>();
    if (authority == nullptr) return;
    holders_[key].busy_until = scene_.world.now() + std::chrono::seconds(1);
    const bool is_revoked =
        documents::identities.find(master->registry->state(), key).or_empty().info.is_revoked;
    authority->on_request(request, key, key,
                          [this, key, request, is_revoked](const pki::Response& response) {
                            if (is_revoked && !response.certificate.empty())
                              scene_.violated("the revoked key " + key + " got a certificate");
                            if (!scene_.sometimes(8)) receive(holders_[key], request, response);
                          });
  }

  void receive(Holder& holder, const pki::Request& request, const pki::Response& response) {
    if (response.code == static_cast<std::uint16_t>(Errc::permission)) {
      scene_.coverage.count("a join token was refused");
      holder.needs_other_token = true;
    }
    if (response.certificate.empty() || response.trust->step < holder.trust.step) return;
    if (request.verb == pki::Verb::renew) {
      scene_.coverage.count("a certificate was renewed");
    } else if (request.secret != shared_secret) {
      scene_.coverage.count("a pool's machine joined with its token");
      used_secret_ = request.secret;
    }
    holder = {.certificate = response.certificate,
              .expires_at = response.identity.expires_at,
              .trust = *response.trust};
  }

  // True if the holder and a machine that renews its certificate now accept each other.
  bool is_accepted(const std::string& key, const pki::AuthorityRecord& authority) {
    const Holder& holder = holders_[key];
    return holder.trust.authorities.find(authority.signing_key.data) != std::string::npos &&
           authority.trusted().find(PlainSigner::issuer_of(holder.certificate)) !=
               std::string::npos;
  }

  void check_rotation(const ClusterState& state) {
    const auto authority = documents::authority.find(state);
    if (std::exchange(rotations_, authority->rotations) != authority->rotations)
      scene_.coverage.count("the CA was rotated");
    for (const std::string& key : std::exchange(present_, {})) {
      if (!is_accepted(key, *authority))
        scene_.violated("the rotation of the CA has locked out the key " + key);
    }
    for (const SimMaster& master : scene_.cluster.masters()) present_.insert(master.name);
    for (const auto& [id, agent] : state.agents()) {
      if (agent.state == AgentRecord::State::registered) present_.insert(key_of(id));
    }
    std::erase_if(present_, [&](const std::string& key) { return !is_accepted(key, *authority); });
  }

  Scene& scene_;
  const std::shared_ptr<PlainSigner> signer_ = std::make_shared<PlainSigner>();
  std::map<std::string, Holder> holders_;  // By key, which is also the id of the identity.
  std::set<std::string>
      present_;  // They were accepted at the last change of the CA, and have stayed.
  std::set<std::string> revoked_;
  std::map<std::string, std::string> token_users_;
  std::string used_secret_;
  std::uint32_t rotations_ = 0;
};

}  // namespace

std::unique_ptr<Actor> make_authority_actor(Scene& scene) {
  return std::make_unique<AuthorityActor>(scene);
}

}  // namespace cluster::sim
