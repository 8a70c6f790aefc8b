// Tests how long the state keeps receipts, what they hold, and which revisions are no conflict.
#include "api/model/format.hpp"
#include "base/random.hpp"
#include "formats/state_rules.hpp"
#include "master/state/command_codec.hpp"
#include "master/state/digest.hpp"
#include "master/state/revisions.hpp"
#include "tests/catch.hpp"
#include "tests/snapshot_text.hpp"

namespace cluster::test {
namespace {

constexpr RegistryLimits few_receipts{.receipt_bytes_max = 10 * 512};

struct ReceiptWorld {
  explicit ReceiptWorld(std::uint32_t format = registry::format_of_receipts) {
    apply(RaiseFormat{.format = format});
  }
  void apply(const ClusterCommand& command) {
    state.apply(state.applied().next(), decode_registry_command(encode(command).view()).value());
  }
  void keep(std::uint64_t key, ReceiptTerms terms, ClusterCommand change = NoChange()) {
    Audited command = audited("alice", "a change", now, std::move(change));
    terms.expires_at = now + std::chrono::hours(24);
    command.receipt = ChangeReceipt{.key = key};
    command.terms = std::move(terms);
    apply(command);
  }

  ClusterState state{few_receipts};
  WallTime now{std::chrono::hours(1)};
};

TEST_CASE("a full table drops the oldest receipts of its largest owner", "[registry][receipts]") {
  ReceiptWorld world;
  world.keep(1, {.owner = 9});
  for (std::uint64_t key = 100; key >= 50; --key) world.keep(key, {.owner = 2});

  CHECK(world.state.receipts().size() == 10);
  for (const std::uint64_t key : {1U, 50U, 58U}) CHECK(world.state.receipts().contains(key));
}

TEST_CASE("a receipt is kept until it expires", "[registry][receipts]") {
  ReceiptWorld world;
  world.keep(1, {});
  world.now += std::chrono::hours(24);
  world.keep(2, {});
  CHECK(world.state.receipts().contains(1));

  world.now += std::chrono::seconds(1);
  world.keep(3, {});
  CHECK_FALSE(world.state.receipts().contains(1));
}

TEST_CASE("a receipt describes a secret without its value", "[registry][receipts]") {
  ReceiptWorld world;
  const SecretRecord secret{
      .name = "password", .value = {.key = "k", .data = Bytes("sealed")}, .size = 6};
  world.keep(1, {.subject = ExpectedRevision{ExpectedRevision::Table::secrets, secret.name}},
             SetSecret{.secret = secret});

  REQUIRE(world.state.receipts().contains(1));
  const SecretRecord& copy = world.state.receipts().get(1)->row.secrets.at(0);
  CHECK(copy.value.data.empty());
  CHECK(copy.revision == world.state.applied().value());
}

TEST_CASE("a restored state forgets the same receipts", "[registry][receipts]") {
  Random random(1);
  ReceiptWorld world;
  for (std::uint64_t key = 1; key <= 200; ++key) {
    world.now += std::chrono::hours(random.below(8));
    SnapshotText text;
    REQUIRE(world.state.begin_snapshot()(text));
    ReceiptWorld restored = world;
    restored.state = ClusterState::restore(text, few_receipts).value();
    ReceiptTerms terms{.owner = random.below(3),
                       .note = Bytes(std::string(random.below(900), 'x'))};
    if (key % 3 == 0) terms.subject = ExpectedRevision{ExpectedRevision::Table::roles, "eng"};

    world.keep(key, terms);
    restored.keep(key, terms);

    REQUIRE(restored.state.digest() == registry::recompute_digest(world.state));
  }
}

TEST_CASE("the progress of a document is no conflict since format 11", "[registry][receipts]") {
  const std::uint32_t format = GENERATE(10U, 11U);
  ReceiptWorld world(format);
  std::vector<std::uint64_t> revisions{0};
  for (const bool is_progress : {false, true, false, true, true}) {
    world.apply(SetDocument{.name = "d", .replaces = revisions.back(), .is_progress = is_progress});
    revisions.push_back(world.state.applied().value());
  }
  revisions.push_back(1000);

  std::string accepted;
  for (const std::uint64_t revision : revisions)
    accepted +=
        registry::conflict_of(world.state, {.name = "d", .revision = revision}).empty() ? 'y' : '-';
  CHECK(accepted == (format == 10 ? "-----y-" : "---yyy-"));
}

}  // namespace
}  // namespace cluster::test
