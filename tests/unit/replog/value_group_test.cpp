// Tests groups of values, and how the entry cache and the acceptor take them apart.
#include "replog/protocol/value_group.hpp"

#include <map>

#include "base/random.hpp"
#include "replog/protocol/acceptor.hpp"
#include "tests/unit/replog/support.hpp"

namespace cluster::replog::test {

TEST_CASE("a group keeps its values in one buffer, which its slices share", "[replog][group]") {
  const ValueGroup group{value_of("ab", 3), value_of(""), Value{Kind::lead, Bytes("c"), 4}};

  CHECK(group[0] == value_of("ab", 3));
  CHECK(group[1] == value_of(""));
  CHECK(group[2].data.data() - group[0].data.data() == 2);
  CHECK(group.slice(1, 2)[1].data.data() - group[0].data.data() == 2);
  CHECK(group.bare() == ValueGroup{group[0].bare(), group[1].bare(), group[2]});
}

TEST_CASE("a group shares a buffer only if it uses most of it", "[replog][group]") {
  const Bytes source(std::string(100, 'x'));
  auto shares = [&](std::size_t size) {
    const ValueView view(Value{Kind::data, source.slice(0, size)});
    return ValueGroup(std::vector{view}, source)[0].data.data() == source.data();
  };

  CHECK(shares(50));
  CHECK_FALSE(shares(49));
}

TEST_CASE("overlapping groups in a window act like single entries", "[replog][group]") {
  Random random(7);
  EntryCache window{Position(1)};
  std::map<Position, LogEntry> model;
  for (std::uint64_t round = 1; round <= 1000; ++round) {
    const Position first = window.first().plus(random.next() % 40);
    std::vector<Value> values(1 + random.next() % 9);
    for (std::size_t i = 0; i < values.size(); ++i) {
      values[i] = value_of(std::string(random.next() % 5, static_cast<char>('a' + i)), round);
      model[first.plus(i)] = {first.plus(i), ballot(round), values[i]};
    }
    window.put_group({first, ballot(round), ValueGroup(values)});
    window.begin_at(window.first().plus(random.next() % 6));
    model.erase(model.begin(), model.lower_bound(window.first()));

    std::vector<LogEntry> expected;
    std::size_t bytes = 0;
    for (const auto& [at, held] : model) {
      expected.push_back(held);
      bytes += held.value.cost();
    }
    Position next;
    REQUIRE(window.range(window.first(), window.end(), 1 << 20, next) == expected);
    REQUIRE(window.bytes() == bytes);
    REQUIRE(window.find(first.plus(5)).has_value() == model.contains(first.plus(5)));
  }
}

TEST_CASE("an acceptor writes only the new parts of a group", "[replog][group]") {
  Recovered recovered;
  recovered.promised = ballot(3);
  recovered.entries = {entry(1, ballot(2), "old"), entry(2, ballot(3), "b")};
  Acceptor acceptor(two, recovered, 1 << 20);
  const ValueGroup values{value_of("a"), value_of("b"), value_of("c"), value_of("d")};

  Effects effects;
  acceptor.on(one, Accept{ballot(3), Position(1), values, Position(1)}, Position(1), effects);

  CHECK(effects.changes ==
        std::vector<Change>{PutGroup{{Position(1), ballot(3), values.slice(0, 1)}},
                            PutGroup{{Position(3), ballot(3), values.slice(2, 2)}}});
}

}  // namespace cluster::replog::test
