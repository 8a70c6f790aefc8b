// The CA's decisions on a real state, with interrupted and interleaved requests.
#include <set>

#include "api/pki/holder/state.hpp"
#include "api/pki/token.hpp"
#include "base/random.hpp"
#include "base/text/hex.hpp"
#include "master/controllers/pki/authority/admission.hpp"
#include "master/controllers/pki/authority/controller.hpp"
#include "master/controllers/pki/authority/rate_limit.hpp"
#include "runtime/net/tls/certificates.hpp"
#include "runtime/net/tls/signing.hpp"
#include "tests/catch.hpp"

namespace cluster::pki {
namespace {

using namespace std::chrono_literals;
using Catch::Contains;

constexpr WallTime first_day{std::chrono::days(20'000)};

struct World {
  World() {
    apply(state.raise_to_served());
    members.members.push_back({.id = NodeId(1), .endpoint = {"first", 1}, .has_joined = true});
    while (control()) REQUIRE_FALSE(state.grants().empty());
  }

  void apply(const ClusterCommand& command) {
    state.apply(state.applied().plus(1), command);
    documents = Documents::of(state);
  }

  std::optional<ClusterCommand> proposal() {
    ControllerInput input{.now = now};
    for (const MemberInfo& member : members.members)
      input.members.push_back(std::to_string(member.id.value()));
    input.make_root = [this](const SealedKey&) -> Result<NewRoot> {
      return NewRoot{
          .root = {.certificate = hex_of(state.applied().value()), .rotate_at = now + 70'000h}};
    };
    input.founder =
        Founder{.authority = {.roots = {{.certificate = "first", .rotate_at = now + 70'000h}},
                              .settings = {default_lifetime, default_grace}},
                .identity = {.info = {.id = "founder", .kind = IdentityKind::master, .name = "1"},
                             .key = "founder"}};
    return next_change(state, documents, input);
  }

  bool control() {
    const auto change = proposal();
    if (change) apply(*change);
    return change.has_value();
  }

  void settle() {
    for (int i = 0; control(); ++i) REQUIRE(i < 100);
  }

  template <class Record>
  void store(const std::string& name, const Record& record) {
    apply(set_document(state, name, encode_record(record), now));
  }

  void add_token(const std::string& id, IdentityKind kind, std::uint32_t uses) {
    store(token_document(id),
          JoinTokenRecord{.info = {.id = id, .kind = kind, .expires_at = now + 1h, .uses = uses},
                          .hash = id});
  }

  Applicant joining(const std::string& key, const std::string& token) const {
    return {.request = {.verb = Verb::join, .endpoint = key + ":1"},
            .key = key,
            .token = token,
            .at = now};
  }
  Applicant renewing(const std::string& key, std::uint32_t step = 0) const {
    return {.request = {.verb = Verb::renew, .step = step}, .key = key, .at = now};
  }

  // Fails with `no_leader` after so many commits.
  Result<IdentityRecord> serve(const Applicant& applicant, std::uint64_t commits = 10) {
    for (;; --commits) {
      const Admission next = admit(state, members, applicant);
      if (const auto* error = std::get_if<Error>(&next)) return *error;
      if (const auto* identity = std::get_if<IdentityRecord>(&next)) return *identity;
      const auto* command = std::get_if<ClusterCommand>(&next);
      if (commits == 0) {
        if (command != nullptr) delayed.push_back(*command);
        return Error{Errc::no_leader, "interrupted"};
      }
      if (command != nullptr) {
        apply(*command);
      } else {
        members.members.push_back({.id = NodeId(members.members.size() + 1),
                                   .endpoint = std::get<AddMember>(next).endpoint});
      }
    }
  }

  ClusterState state;
  Documents documents;
  Members members;
  WallTime now = first_day;
  std::vector<ClusterCommand> delayed;  // Proposed, and perhaps applied after other changes.
};

TEST_CASE("interrupted joins use a token once per key, and nothing undoes a revocation",
          "[pki][core]") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 21));
  CAPTURE(seed);
  Random random(seed);
  World world;
  world.add_token("a", IdentityKind::agent, 3);
  world.add_token("m", IdentityKind::master, 2);
  const std::vector<std::string> keys{"a1", "a2", "a3", "a4", "a5", "m1", "m2", "m3"};
  std::set<std::string> revoked_keys;
  for (int step = 0; step < 60; ++step) {
    world.now += 1s;
    const std::string& key = keys[random.below(keys.size())];
    const auto result = world.serve(
        random.chance(3, 4) ? world.joining(key, key.substr(0, 1)) : world.renewing(key),
        random.below(3));
    if (result) REQUIRE(result->info.is_revoked == revoked_keys.contains(key));
    if (key[0] == 'a' && world.documents.identities.contains(key) && random.chance(1, 5)) {
      world.store(identity_document(key), revoked(world.documents.identities.at(key), world.now));
      revoked_keys.insert(key);
    }
    if (!world.delayed.empty() && random.chance(1, 2))
      world.apply(world.delayed[random.below(world.delayed.size())]);
    if (random.chance(1, 3)) world.control();
  }

  int admitted = 0;
  for (const std::string& key : keys)
    admitted += world.serve(world.joining(key, key.substr(0, 1))) ? 1 : 0;
  world.settle();
  CHECK(admitted == 5);
  CHECK(world.members.members.size() == 3);
  CHECK(world.documents.revoked == std::vector(revoked_keys.begin(), revoked_keys.end()));
}

TEST_CASE("all masters trust each other at every step of a rotation", "[pki][core]") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 21));
  CAPTURE(seed);
  Random random(seed);
  World world;
  world.add_token("m", IdentityKind::master, 0);
  struct Master {
    std::string key;
    AuthorityRecord known;
    std::string issuer = "first";
  };
  std::vector<Master> masters;
  for (const char* key : {"founder", "m1", "m2"}) {
    REQUIRE(world.serve(world.joining(key, "m")));
    masters.push_back({key, *world.documents.authority});
  }
  world.now += 70'000h;  // The CA is old enough to be replaced without a request.

  for (int step = 0; world.documents.authority->rotations == 0; ++step) {
    REQUIRE(step < 1000);
    Master& one = masters[random.below(masters.size())];
    const bool is_current = one.issuer == one.known.signer().certificate;
    const auto renewed =
        world.serve(world.renewing(one.key, is_current ? one.known.step : 0), random.below(2));
    if (renewed && random.chance(2, 3)) {
      one.known = *world.documents.authority;
      one.issuer = one.known.signer().certificate;
    }
    if (auto change = world.proposal()) world.delayed.push_back(*change);
    if (!world.delayed.empty()) world.apply(world.delayed[random.below(world.delayed.size())]);
    if (random.chance(1, 2)) world.control();
    for (const Master& shows : masters) {
      REQUIRE_THAT(world.documents.authority->trusted(), Contains(shows.issuer));
      for (const Master& checks : masters)
        REQUIRE_THAT(checks.known.trusted(), Contains(shows.issuer));
    }
  }
  CHECK_THAT(world.documents.authority->trusted(), !Contains("first"));
}

TEST_CASE(
    "an expired certificate is renewed within the grace period, and later only by a new token",
    "[pki][core]") {
  World world;
  world.add_token("old", IdentityKind::agent, 0);
  REQUIRE(world.serve(world.joining("early", "old")));
  REQUIRE(world.serve(world.joining("late", "old")));

  world.now += std::chrono::days(119);
  CHECK(world.serve(world.renewing("early")));
  world.now += std::chrono::days(2);
  CHECK_THAT(world.serve(world.renewing("late")).error().context, Contains("--grace"));
  CHECK_THAT(world.serve(world.joining("late", "old")).error().context,
             Contains("token old expired at"));
  world.add_token("new", IdentityKind::agent, 1);
  CHECK(world.serve(world.joining("late", "new"))->info.name == "agent-late");
}

TEST_CASE("a revocation is kept as long as a certificate can be valid", "[pki][core]") {
  World world;
  world.add_token("a", IdentityKind::agent, 0);
  world.store(identity_document("key"),
              revoked(*world.serve(world.joining("key", "a")), world.now));

  world.now += std::chrono::days(91);
  world.settle();
  CHECK(world.documents.revoked.size() == 1);
  world.now += std::chrono::days(10);
  world.settle();
  CHECK(world.documents.revoked.empty());
  CHECK(world.serve(world.renewing("key")).error().code == Errc::permission);
}

TEST_CASE("a token that a user creates just after the revocation is removed", "[pki][core]") {
  World world;
  world.store(
      identity_document("key"),
      revoked({.info = {.id = "key", .kind = IdentityKind::user, .name = "bob"}}, world.now));
  const JoinTokenInfo info{.user = "bob", .expires_at = world.now + 1h};
  world.store(token_document("own"),
              JoinTokenRecord{.info = info, .creator = "bob", .created_at = world.now + 1s});
  world.store(token_document("new"),
              JoinTokenRecord{.info = info, .creator = "admin", .created_at = world.now + 1s});

  world.settle();

  CHECK_FALSE(world.documents.tokens.contains("own"));
  CHECK(world.documents.tokens.contains("new"));
}

TEST_CASE("an imported certificate takes no other agents with it", "[pki][core]") {
  World world;
  AuthorityRecord imported = *world.documents.authority;
  imported.is_imported = true;
  world.store(authority_document, imported);
  for (const char* id : {"a", "b"}) {
    AgentRecord agent;
    agent.id = AgentId(id);
    world.apply(RegisterAgent{agent});
  }
  const auto identity = [](const std::string& key, const std::string& agent) {
    return IdentityRecord{.info = {.id = key, .kind = IdentityKind::agent, .name = "web"},
                          .key = key,
                          .agents = {agent}};
  };

  // b may share the certificate of a, until it has adopted one of its own.
  world.store(identity_document("of-a"), identity("of-a", "a"));
  world.apply(DeclareGone{AgentId("a"), "retired", world.now});
  world.settle();
  CHECK(world.documents.revoked.empty());
  world.store(identity_document("of-b"), identity("of-b", "b"));
  world.settle();
  CHECK(world.documents.revoked == std::vector<std::string>{"of-a"});

  world.store(identity_document("claims-b"), revoked(identity("claims-b", "b"), world.now));
  world.settle();
  CHECK(world.state.find(AgentId("b"))->state == AgentRecord::State::registered);
}

TEST_CASE("a revoked user cannot turn the revocation into a logout", "[pki][core]") {
  World world;
  const IdentityRecord user{.info = {.id = "key", .kind = IdentityKind::user, .name = "bob"},
                            .key = "key"};
  world.store(identity_document("key"), revoked(user, world.now));
  CHECK_FALSE(
      world.serve({.request = {.verb = Verb::leave}, .key = "key", .at = world.now})->has_left);
}

TEST_CASE("an agent chooses neither its hosts nor its id", "[pki][core]") {
  World world;
  world.add_token("a", IdentityKind::agent, 0);
  Applicant applicant = world.joining(hex_of(1), "a");
  applicant.request.hosts = {"first"};
  applicant.request.agent = "agent-" + hex_of(2);

  const auto identity = world.serve(applicant);

  CHECK(identity->hosts.empty());
  CHECK(identity->agents == std::vector{"agent-" + hex_of(1)});
}

using Hosts = std::vector<std::string>;

// The agent joins or renews. The leader finds only the names in `dns`.
Hosts certified_hosts(World& world, std::uint64_t agent, const std::string& from,
                      const Hosts& hosts, const ResolvedNames& dns = {}) {
  world.add_token("a", IdentityKind::agent, 0);
  Applicant applicant = world.joining(hex_of(agent), "a");
  applicant.from = from;
  applicant.request.hosts = hosts;
  applicant.addresses = dns;
  for (const std::string& host : hosts) applicant.addresses.try_emplace(host);
  const auto identity = world.serve(applicant);
  REQUIRE(identity.has_value());
  return identity->hosts;
}

TEST_CASE("an agent gets its source address, and the names that lead there", "[pki][core]") {
  World world;
  const Hosts own{"10.0.0.2", "a.example"};
  const Hosts all{"10.0.0.2",  "a.example", "10.0.0.3", "010.0.0.2", "b.example",
                  "c.example", "wiki",      "first",    "*.example", "localhost",
                  "127.0.0.1", "::1",       "a,b",      ""};
  const ResolvedNames dns{{"a.example", {"10.0.0.2"}},
                          {"010.0.0.2", {"10.0.0.2"}},
                          {"*.example", {"10.0.0.2"}},
                          {"b.example", {"10.0.0.3"}},
                          {"wiki", {"10.0.0.3"}}};

  CHECK(certified_hosts(world, 1, "10.0.0.2", all, dns) == own);
  CHECK(certified_hosts(world, 1, "10.0.0.2", own) == own);  // The DNS has failed.
  CHECK(certified_hosts(world, 1, "10.0.0.4", own).empty());
  CHECK(certified_hosts(world, 2, "::ffff:127.0.0.1", {"127.0.0.1", "::ffff:127.0.0.1"}).empty());
  CHECK(certified_hosts(world, 2, "::ffff:10.0.0.5", {"10.0.0.5"}) == Hosts{"10.0.0.5"});
}

TEST_CASE("an agent gets only two names without a proof, and none of others", "[pki][core]") {
  World world;
  IdentityRecord master = world.documents.identities.at("founder");
  master.hosts = {"10.0.0.1", "M1.example"};
  world.store(identity_document("founder"), master);

  CHECK(certified_hosts(world, 1, "10.0.0.2", {"10.0.0.2", "a", "b", "c"}) ==
        Hosts{"10.0.0.2", "a", "b"});
  CHECK(certified_hosts(world, 1, "10.0.0.2", {"10.0.0.2", "a", "d"}) == Hosts{"10.0.0.2", "a"});
  CHECK(certified_hosts(world, 2, "10.0.0.1", {"10.0.0.1", "a", "m1", "m1.example", "ui.example"},
                        {{"m1.example", {"10.0.0.1"}}, {"ui.example", {"10.0.0.1"}}})
            .empty());
  // The first agent is not registered, so the machine that has its address replaces it.
  CHECK(certified_hosts(world, 3, "10.0.0.2", {"10.0.0.2", "a"}) == Hosts{"10.0.0.2", "a"});
}

class PlainBox final : public SecretBox {
 public:
  Result<SealedValue> seal(std::string_view, ByteView value) override {
    return SealedValue{"plain", Bytes(value)};
  }
  Result<Bytes> open(std::string_view, const SealedValue& sealed) override { return sealed.data; }
};

TEST_CASE("a newcomer accepts only a master of the pinned CA or of its successors", "[pki][core]") {
  PlainBox box;
  const NewRoot first = *make_root(&box, nullptr, first_day);
  const NewRoot second = *make_root(&box, &first.key, first_day);
  const NewRoot foreign = *make_root(&box, nullptr, first_day);
  const auto greeting = [&](const NewRoot& signer, std::vector<Root> roots,
                            IdentityKind kind = IdentityKind::master) {
    const auto certificate =
        issue_certificate(&box, {.signer = signer.root.certificate, .signing_key = signer.key},
                          {.info = {.kind = kind, .name = "1", .expires_at = first_day + 24h}},
                          foreign.root.certificate, first_day);
    return Greeting{.certificate = *certificate,
                    .hello = {.now = first_day, .roots = std::move(roots)}};
  };
  const std::string pin = net::fingerprint_of(first.root.certificate);
  const Greeting good = greeting(second, {first.root, second.root});

  CHECK(verify_for_token(good, pin, first_day));
  CHECK_FALSE(verify_for_token(greeting(foreign, {first.root, foreign.root}), pin, first_day));
  CHECK_FALSE(verify_for_token(
      greeting(foreign, {{first.root.certificate + foreign.root.certificate}}), pin, first_day));
  CHECK_FALSE(verify_for_token(greeting(first, {first.root}, IdentityKind::agent), pin, first_day));
  CHECK_FALSE(verify_for_holder(greeting(first, good.hello.roots),
                                {.authorities = second.root.certificate}, first_day));
  CHECK_FALSE(verify_for_holder(good,
                                {.authorities = second.root.certificate,
                                 .revoked = {id_of(net::fingerprint_of(good.certificate))}},
                                first_day));
  for (const auto offset : {-9000h, -1h, 1h, 9000h}) {
    CHECK_THAT(verify_for_token(good, pin, first_day + offset).error().context, Contains("clock"));
  }
}

TEST_CASE("a token with a changed or missing character is rejected", "[pki][core]") {
  const Token token{IdentityKind::master,
                    std::string(64, 'f'),
                    std::string(32, '7'),
                    {{"::1", 7001}, {"m.example", 1}}};
  const std::string text = encode_token(token);

  CHECK(*decode_token(" " + text + "\r\n") == token);
  for (std::size_t i = 0; i + 1 < text.size(); ++i) {
    CHECK_FALSE(decode_token(std::string(text).replace(i, 1, text[i] == 'A' ? "B" : "A")));
    CHECK_FALSE(decode_token(text.substr(0, i)));
  }
}

TEST_CASE("a rate limit allows a burst for each name, and then one event per interval",
          "[pki][core]") {
  RateLimit limit(2, 6s);
  const Time now(1h);
  limit.count("a", now);
  CHECK(limit.allows("a", now));
  limit.count("a", now);

  CHECK_FALSE(limit.allows("a", now + 5s));
  CHECK(limit.allows("b", now));
  CHECK(limit.allows("a", now + 6s));
}

}  // namespace
}  // namespace cluster::pki
