// Tests that a `CompiledVariant` owns its value as a `std::variant` does.
#include "base/compiled_variant.hpp"

#include <array>
#include <memory>
#include <type_traits>
#include <utility>

#include "tests/catch.hpp"

namespace cluster {
namespace {

template <std::size_t size>
struct Padded {
  std::shared_ptr<int> owned;
  std::array<char, size> padding{};
  friend bool operator==(const Padded&, const Padded&) = default;
};
using Small = Padded<8>;
using Large = Padded<4096>;

struct PaddedTypes : TypeList<int, Small, Large> {
  static VariantKinds kinds() { return kinds_of(PaddedTypes()); }
};
using AnyPadded = CompiledVariant<PaddedTypes>;

static_assert(!std::is_constructible_v<AnyPadded, long>);
static_assert(std::is_nothrow_move_constructible_v<AnyPadded>);

TEST_CASE("a compiled variant begins with the default of its first type") {
  const AnyPadded value;
  CHECK(value.index() == 0);
  CHECK(value.get<int>() == 0);
  CHECK(value.is<Small, int>());
  CHECK_FALSE(value.is<Small, Large>());
  CHECK(value.get_if<Large>() == nullptr);
}

TEMPLATE_TEST_CASE("a compiled variant copies, moves, compares and destroys", "", Small, Large) {
  const auto owned = std::make_shared<int>(7);
  {
    TestType given{owned};
    given.padding.back() = 'z';
    AnyPadded first = given;
    CHECK(given.owned == owned);
    CHECK(first.visit([](const auto& one) { return sizeof(one); }) == sizeof(TestType));

    AnyPadded second = GENERATE(AnyPadded(1), AnyPadded(Small()), AnyPadded(Large()));
    CHECK_FALSE(second == first);
    second = first;
    second = *&second;
    CHECK(second == first);
    CHECK(owned.use_count() == 4);

    // Code may keep a pointer into a message while it passes the message on.
    const TestType* inside = first.get_if<TestType>();
    CHECK(AnyPadded(std::move(first)).get<TestType>() == given);
    CHECK(inside == first.get_if<TestType>());
    CHECK(inside->padding.back() == 'z');
    CHECK(owned.use_count() == 3);

    second.reset(0);
    CHECK(second.is<int>());
    CHECK(owned.use_count() == 2);
  }
  CHECK(owned.use_count() == 1);
}

}  // namespace
}  // namespace cluster
