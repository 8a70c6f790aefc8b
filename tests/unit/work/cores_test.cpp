// Tests the two cores directly: the assignment of pieces, and the members that run them.
#include <string>

#include "registry/work/codec.hpp"
#include "registry/work/coordinator.hpp"
#include "registry/work/holder.hpp"
#include "tests/catch.hpp"

namespace cluster::work {
namespace {

const LeaseId first(1);
const LeaseId second(2);

// One kind with a single piece, and two copies that offer to run it.
class Rows {
 public:
  Rows() {
    for (LeaseId member : {first, second}) put(member_key(member), encode(Member{.kinds = {"a"}}));
    put(spec_key("a"), encode(WorkSpec{}));
  }
  void put(const std::string& key, const Bytes& value) {
    const Revision now(++revision_);
    view_.put({.key = key, .value = value, .created = now, .modified = now}, Logger());
    view_.reach(now);
  }
  void put_table(Row row) { put(table_key("a"), encode(Table{.rows = {row}})); }
  void put_report(LeaseId from, const Report& report) {
    put(report_key(from, "a"), encode(report));
  }
  void lose(LeaseId member) {
    view_.erase(member_key(member));
    view_.erase(report_key(member, "a"));
    view_.reach(Revision(++revision_));
  }
  // Returns the coordinator's decision about the piece, or its current row if nothing changes.
  Row decide(Coordinator& coordinator) {
    const auto changes = coordinator.decide(Time(), view_);
    return changes.empty() ? kind().table.rows.at(0) : changes.at(0).table.rows.at(0);
  }
  const View& view() const { return view_; }
  const KindView& kind() const { return *view_.kind("a"); }
  Revision now() const { return Revision(revision_); }

 private:
  View view_;
  std::uint64_t revision_ = 10;
};

}  // namespace

TEST_CASE("a piece waits until its owner has said that it gave it up, by the table that told it so",
          "[work][coordinator]") {
  Rows rows;
  Coordinator coordinator;
  const Revision given = rows.now();
  rows.put_table({.owner = first, .token = given, .leaving = rows.now()});
  const Revision told = rows.kind().table_modified;
  const Report::Held held{.piece = 0, .token = given, .is_ready = true};

  // The owner has not reported anything about the piece.
  CHECK(rows.decide(coordinator).owner == first);
  rows.put_report(first, {.seen = given});
  // The owner may still start the piece, because it has not seen the end of it.
  CHECK(rows.decide(coordinator).owner == first);
  rows.put_report(first, {.seen = told, .held = {held}});
  CHECK(rows.decide(coordinator).owner == first);  // The owner is still stopping the piece.
  rows.put_report(first, {.seen = told});
  const Row next = rows.decide(coordinator);
  CHECK(next.owner != LeaseId());
  CHECK(next.token > given);
  CHECK(next.former == first);
}

TEST_CASE("a piece whose owner's lease has ended is given to another by a newer token",
          "[work][coordinator]") {
  Rows rows;
  Coordinator coordinator;
  const Revision given = rows.now();
  rows.put_table({.owner = first, .token = given});
  rows.lose(first);
  const Row next = rows.decide(coordinator);
  CHECK(next.owner == second);
  CHECK(next.token > given);
}

TEST_CASE("a copy starts a piece again only when the former one has stopped there",
          "[work][holder]") {
  Rows rows;
  Holder holder(false);
  auto follow = [&] {
    Holder::Actions actions;
    holder.follow(Time(), rows.view(), rows.kind(), first, actions);
    return actions;
  };
  using Kind = Holder::Action::Kind;
  const Revision old(11);
  const Revision newer(15);

  rows.put_table({.owner = first, .token = old});
  CHECK(follow() == Holder::Actions{{.kind = Kind::start, .piece = 0, .token = old}});
  rows.put_table({.owner = first, .token = newer});
  CHECK(follow() == Holder::Actions{{.kind = Kind::stop, .piece = 0, .token = old}});
  CHECK(follow().empty());
  holder.on_stopped(0, old);
  CHECK(follow() == Holder::Actions{{.kind = Kind::start, .piece = 0, .token = newer}});
}

TEST_CASE("a copy that is to give up what it never started says so", "[work][holder]") {
  Rows rows;
  Holder holder(false);
  rows.put_table({.owner = first, .token = Revision(11), .leaving = Revision(12)});
  Holder::Actions actions;
  holder.follow(Time(), rows.view(), rows.kind(), first, actions);

  CHECK(actions.empty());
  CHECK_FALSE(holder.is_told(Report(), first));
  const Report said = holder.report(first);
  CHECK(said.seen == rows.kind().table_modified);
  CHECK(holder.is_told(said, first));
}

}  // namespace cluster::work
