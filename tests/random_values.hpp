// Generates random values of any type that has a description (base/shape.hpp), so that new fields
// and messages are covered without further code. All values are valid.
#pragma once

#include <array>
#include <utility>
#include <variant>
#include <vector>

#include "api/wire/shared_shapes.hpp"
#include "base/check.hpp"
#include "tests/random_records.hpp"

namespace cluster::test {

class RandomValues : public RandomRecords {
 public:
  using RandomRecords::RandomRecords;

  template <class T>
  T any() {
    T value{};
    fill(shape_of<T>(), &value);
    return value;
  }

  void fill(const Shape& shape, void* to, FieldNote note = {}) {
    using Kind = Shape::Kind;
    using shapes::as;
    switch (shape.kind) {
      case Kind::boolean: as<bool>(to) = coin(); break;
      case Kind::choice: store_number(to, shape.size, below(shape.last + 1)); break;
      case Kind::number:
      case Kind::signed_number: store_number(to, shape.size, number()); break;
      case Kind::real: as<double>(to) = static_cast<double>(small_number()) / 8; break;
      case Kind::duration:
        as<Duration>(to) = is_readable_ ? std::chrono::milliseconds(below(100'000)) : duration();
        break;
      case Kind::wall_time: as<WallTime>(to) = wall_time(); break;
      case Kind::amount: as<Scalar>(to) = scalar(); break;
      case Kind::text:
      case Kind::bytes: shape.set_text(to, is_readable_ ? id_text() : text()); break;
      case Kind::name:
        if (!note.is_lenient || coin()) shape.set_text(to, id_text());
        break;
      case Kind::record:
        for (const ShapeMember& member : shape.members) {
          fill(*member.shape, member.in(to), member.note);
        }
        break;
      case Kind::list: fill_list(shape, to); break;
      case Kind::map:
        for (auto n = below(4); n > 0; --n) {
          bool is_new = false;
          fill(*shape.item, shape.entry(to, id_text(), is_new));
        }
        break;
      case Kind::optional:
        if (coin()) fill(*shape.item, shape.make(to, 1));
        break;
      case Kind::variant: fill_variant(shape, to, below(shape.members.size())); break;
      case Kind::custom: fill_custom(shape, to); break;
    }
  }

  void fill_variant(const Shape& shape, void* to, std::size_t alternative) {
    fill(*shape.members[alternative].shape, shape.make(to, alternative));
  }

  // Returns one command of each kind, in the order of the variant.
  std::vector<ClusterCommand> commands() {
    const Shape& shape = shape_of<ClusterCommand>();
    std::vector<ClusterCommand> all(shape.members.size());
    for (std::size_t i = 0; i < all.size(); ++i) {
      fill_variant(shape, &all[i], i);
      if (auto* begin = std::get_if<BeginTerm>(&all[i])) {
        *begin = {
            .term = 1 + below(1000), .leader = NodeId(1 + below(9)), .cluster = begin->cluster};
      }
      if (auto* raise = std::get_if<RaiseFormat>(&all[i])) raise->format = coin() ? 4 : 8;
      if (auto* kill = std::get_if<KillTask>(&all[i])) kill->key = key();
      if (auto* known = std::get_if<AcknowledgeTask>(&all[i])) known->key = key();
    }
    return all;
  }

 protected:
  // Limits texts and durations to what JSON returns as it was.
  bool is_readable_ = false;

 private:
  void fill_list(const Shape& shape, void* to) {
    const std::size_t count = coin() ? 0 : below(5);
    char* items = static_cast<char*>(shape.make(to, count));
    for (std::size_t i = 0; i < count; ++i) fill(*shape.item, items + i * shape.item->size);
  }

  template <auto make>
  bool fill_by(const Shape& shape, void* to) {
    using T = decltype((this->*make)());
    if (&shape != &shape_of<T>()) return false;
    *static_cast<T*>(to) = (this->*make)();
    return true;
  }
  void fill_custom(const Shape& shape, void* to) {
    using Make = RandomValues;
    const bool is_known =
        fill_by<&Make::resources>(shape, to) || fill_by<&Make::error>(shape, to) ||
        fill_by<&Make::status>(shape, to) || fill_by<&Make::job_spec>(shape, to) ||
        fill_by<&Make::job_record>(shape, to) || fill_by<&Make::join_token>(shape, to) ||
        fill_by<&Make::hash>(shape, to) || fill_by<&Make::launch>(shape, to) ||
        fill_by<&Make::end_task>(shape, to) || fill_by<&Make::audited>(shape, to) ||
        fill_by<&Make::launches>(shape, to) || fill_by<&Make::end_tasks>(shape, to);
    CLUSTER_CHECK(is_known, "each custom type has a function that makes random values");
  }

  JoinToken join_token() {
    return {.cluster = ClusterUid(1 + below(1u << 30)),
            .id = NodeId(1 + below(65'000)),
            .secret = 1 + below(1u << 30),
            .members = {{"10.0.0.1", 5050}, {"::1", static_cast<std::uint16_t>(below(65'536))}}};
  }
  std::array<std::uint8_t, 32> hash() {
    std::array<std::uint8_t, 32> hash{};
    for (auto& byte : hash) byte = static_cast<std::uint8_t>(below(256));
    return hash;
  }
  LaunchTask launch() { return {.task = task_record()}; }
  EndTask end_task() { return {.key = key(), .status = status(), .steps = steps()}; }
  LaunchTasks launches() { return {.tasks = {task_record(), task_record()}}; }
  EndTasks end_tasks() { return {.acknowledged = {key()}, .ends = {end_task(), end_task()}}; }
  Audited audited() {
    ClusterCommand inner = any<StartOperation>();
    if (coin()) inner = any<SetQuota>();
    return cluster::audited(text(), text(), wall_time(), std::move(inner), text());
  }
};

}  // namespace cluster::test
