// Generates random settings of tasks from the list of their fields, so that new fields are covered.
#pragma once

#include <string>

#include "base/check.hpp"
#include "base/random.hpp"
#include "base/task/task_settings_fields.hpp"

namespace cluster::test {

inline std::string random_word(Random& random) {
  static constexpr std::string_view pieces[] = {"a",  "B", "7", "\"", "\\",
                                                "\n", " ", "ä", "€",  "/"};
  std::string word;
  for (auto n = random.below(8); n > 0; --n) word += pieces[random.below(std::size(pieces))];
  return word;
}

// Changes about half of the fields.
inline void fill_at_random(Random& random, const Shape& shape, void* value) {
  using Kind = Shape::Kind;
  switch (shape.kind) {
    case Kind::record:
      for (const ShapeMember& member : shape.members) {
        if (random.chance(1, 2)) fill_at_random(random, *member.shape, member.in(value));
      }
      break;
    case Kind::text: shape.set_text(value, random_word(random)); break;
    case Kind::duration:
      store_number(value, shape.size, random.below(std::uint64_t{1} << 40));
      break;
    case Kind::boolean: shapes::as<bool>(value) = random.chance(1, 2); break;
    case Kind::choice: store_number(value, shape.size, random.below(shape.last + 1)); break;
    case Kind::number: store_number(value, shape.size, random.next()); break;
    case Kind::real: shapes::as<double>(value) = static_cast<double>(random.below(999)) / 8; break;
    case Kind::map:
      for (auto n = random.below(4); n > 0; --n) {
        bool is_new = false;
        fill_at_random(random, *shape.item, shape.entry(value, random_word(random), is_new));
      }
      break;
    case Kind::list: {
      const std::size_t count = random.below(4);
      auto* items = static_cast<char*>(shape.make(value, count));
      for (std::size_t i = 0; i < count; ++i) {
        fill_at_random(random, *shape.item, items + i * shape.item->size);
      }
      break;
    }
    default: CLUSTER_CHECK(false, "settings have no other kinds of values");
  }
}

inline TaskSettings random_settings(Random& random) {
  TaskSettings settings;
  fill_at_random(random, shape_of<TaskSettings>(), &settings);
  return settings;
}

}  // namespace cluster::test
