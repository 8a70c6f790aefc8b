// A run stands for exactly the entries that its commands would be alone, wherever it is cut.
#include "base/bytes/crc32c.hpp"
#include "tests/unit/replog/replica.hpp"
#include "tests/unit/replog/runs.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;

namespace {

Result<Message> sent_and_received(Message message) {
  auto envelope = decode_envelope(encode({ClusterUid(1), two, 5, std::move(message)}));
  if (!envelope) return envelope.error();
  return envelope->message;
}

Proposal proposed_run(std::uint64_t tag) {
  return {tag, run_of_commands({.session = 9}, {"a", "b", "c"}), 0, Kind::proposal};
}

}  // namespace

TEST_CASE("every part of a run has the entries of its commands", "[replog][run]") {
  Random random(7);
  for (int round = 0; round < 200; ++round) {
    const std::uint64_t awaited = random.below(1000);
    const SessionEntry head{.session = random.next(),
                            .awaited = awaited,
                            .sequence = awaited + random.below(140),
                            .round = random.below(300),
                            .age_ms = random.below(100'000),
                            .time_ms = random.below(2) * 1'800'000'000'000};
    std::vector<std::string> commands(random.between(1, 40));
    for (std::string& one : commands) one.assign(random.below(200), static_cast<char>(round));
    const Value run{Kind::proposal, run_of_commands(head, commands), 4};
    const std::size_t offset = random.below(commands.size());
    const std::size_t size = 1 + random.below(commands.size() - offset);
    std::vector<Value> expected;
    for (std::size_t i = offset; i < offset + size; ++i)
      expected.push_back({Kind::proposal, entry_of_command(head, i, commands[i]), 4});

    ValueGroup whole = ValueGroup::of_run(run).value();
    whole.set_checksum();
    const ValueGroup part = whole.slice(offset, size);
    const auto received = sent_and_received(Accept{ballot(1, 2), Position(5), part, Position(1)});

    REQUIRE(part == ValueGroup(expected));
    REQUIRE((part.run() != nullptr) == (size == commands.size()));
    REQUIRE(part.cost() == ValueGroup(expected).cost());
    REQUIRE(std::get<Accept>(received.value()).values == ValueGroup(expected));
    REQUIRE(part.bare() == ValueGroup(expected).bare());
    REQUIRE(split_runs({run.data})[offset] == expected.front().data);
  }
}

TEST_CASE("a message has a whole run as one value", "[replog][run]") {
  const Kind kind = GENERATE(Kind::data, Kind::proposal);
  const ValueGroup run = run_of(kind, std::vector<std::string>(1000, "1234"), 3);
  const auto size_of = [](const ValueGroup& values) {
    return encode({ClusterUid(1), two, 5, Accept{ballot(1, 2), Position(1), values, Position(1)}})
        .size();
  };

  const auto received = sent_and_received(Accept{ballot(1, 2), Position(1), run, Position(1)});

  CHECK(std::get<Accept>(received.value()).values.run() != nullptr);
  CHECK(size_of(run) < 5300);
  CHECK(size_of(run.plain()) > 20'000);
}

TEST_CASE("a message shares the data of a run or a large value, and passes its checksum on",
          "[replog][run]") {
  ValueGroup values = GENERATE(run_of(Kind::proposal, {"a", "b"}, 3),
                               ValueGroup{Value{Kind::packed, Bytes(std::string(4099, 'x')), 3}});
  values.set_checksum();
  const auto envelope_of = [](const ValueGroup& some) {
    return Envelope{ClusterUid(1), two, 5, Accept{ballot(1, 2), Position(1), some, Position(1)}};
  };

  const SplitBytes sent = encode_split(envelope_of(values));
  const Bytes arrived = sent.joined();
  const ValueGroup received = std::get<Accept>(decode_envelope(arrived).value().message).values;

  CHECK(static_cast<const void*>(sent.body.data()) == values.sole().data.data());
  CHECK(static_cast<const void*>(received.sole().data.data()) == arrived.data() + sent.head.size());
  CHECK(received == values);
  CHECK(received.checksum() == crc32c(values.sole().data));
  CHECK_FALSE(decode_envelope(sent.head).has_value());
  const SplitBytes for_old_member = encode_split(envelope_of(values.plain()));
  CHECK(for_old_member.body.empty());
  CHECK_FALSE(decode_envelope(SplitBytes{for_old_member.head, sent.body}.joined()).has_value());
}

TEST_CASE("only appends of one term are combined to a run", "[replog][run]") {
  const Value first{Kind::data, bytes("a"), 3};
  const Value second =
      GENERATE(Value{Kind::data, bytes("b"), 4}, Value{Kind::packed, bytes("b"), 3},
               Value{Kind::data, bytes("b"), 3}.bare());

  CHECK(ValueGroup::combine({ValueView(first), ValueView(first)}).run() != nullptr);
  CHECK(ValueGroup::combine({ValueView(first), ValueView(second)}) == ValueGroup{first, second});
}

TEST_CASE("a leader refuses a malformed run", "[replog][run]") {
  const std::string list = GENERATE(std::string("\0", 1), "\2\1a", "\1\1ab", "\1\5a");
  ByteWriter out;
  write_session_entry({.verb = SessionVerb::run, .command = list}, out);

  const auto received =
      sent_and_received(Forward{ballot(1), {{7, Bytes(out.take()), Kind::proposal}}});

  REQUIRE_FALSE(received.has_value());
  CHECK_THAT(received.error().context, Catch::Contains("a run is malformed"));
}

TEST_CASE("a run takes a position for each command, and ends when all are chosen",
          "[replog][run]") {
  Replica member;
  member.lead();
  const auto accepts = sent<Accept>(member.append(proposed_run(5)).now);
  member.append({6, bytes("next"), 0});
  REQUIRE(accepts.at(0).second.values.size() == 3);

  const Effects part = member.hear(two, Replica::accepted(ballot(1), 2, 4));
  const Effects rest = member.hear(two, Replica::accepted(ballot(1), 4, 6));

  CHECK(only<Chosen>(part.now) == std::vector{Chosen{Position(4)}});
  CHECK(only<Appended>(part.now).empty());
  CHECK(only<Appended>(rest.now) ==
        std::vector{Appended{5, Position(2)}, Appended{6, Position(5)}});
}

TEST_CASE("a run is forwarded only to a leader that knows runs", "[replog][run]") {
  const bool is_old = GENERATE(false, true);
  Replica member;
  Heartbeat beat = Replica::beat(ballot(3, 2), 1);
  beat.profiles = {{.id = two, .incarnation = member.core.configuration().find(two)->incarnation}};
  if (is_old) beat.profiles.front().version = 1;
  member.hear(two, beat);

  const Effects effects = member.append(proposed_run(5));

  CHECK(sent<Forward>(effects.now).size() == (is_old ? 0 : 1));
  const auto failed = only<AppendFailed>(effects.now);
  REQUIRE(failed.size() == (is_old ? 1 : 0));
  if (is_old) CHECK(failed.front().error.outcome == Outcome::not_applied);
}
