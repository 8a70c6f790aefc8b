// Tests that a `Result` owns its value or error exactly once.
#include "cluster/result.hpp"

#include <memory>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>

#include "tests/catch.hpp"

namespace cluster {
namespace {

using SharedNumber = std::shared_ptr<int>;

static_assert(std::is_nothrow_move_constructible_v<Result<std::string>>);
static_assert(std::is_nothrow_move_assignable_v<Result<std::string>>);
static_assert(std::is_copy_assignable_v<Result<void>>);
static_assert(!std::is_copy_constructible_v<Result<std::unique_ptr<int>>>);
static_assert(!std::is_copy_assignable_v<Result<std::unique_ptr<int>>>);

const Error long_error{Errc::not_found, std::string(100, 'x'), Outcome::maybe};

TEST_CASE("a result keeps exactly one value or one error through copies and moves") {
  const bool had_value = GENERATE(false, true);
  const bool gets_value = GENERATE(false, true);
  const auto before = std::make_shared<int>(1);
  const auto after = std::make_shared<int>(2);
  {
    Result<SharedNumber> to = had_value ? Result<SharedNumber>(before) : long_error;
    Result<SharedNumber> from = gets_value ? Result<SharedNumber>(after) : long_error;
    long owners = 2;
    SECTION("copy") {
      to = from;
      owners = 3;
    }
    SECTION("move") { to = std::move(from); }

    CHECK(before.use_count() == 1);
    REQUIRE(to.has_value() == gets_value);
    if (gets_value) {
      CHECK(*to == after);
      CHECK(after.use_count() == owners);
    } else {
      CHECK(to.error() == long_error);
      CHECK_THROWS_AS(to.value(), Exception);
    }
  }
  CHECK(after.use_count() == 1);
}

TEST_CASE("a result can be assigned from itself, and from one that its value owns") {
  struct Link {
    std::shared_ptr<Result<Link>> next;
  };
  Result<Link> first = Link{std::make_shared<Result<Link>>(long_error)};
  first = *&first;
  REQUIRE(first);
  first = std::move(*first->next);
  REQUIRE_FALSE(first);
  CHECK(first.error() == long_error);
}

TEST_CASE("a result stays valid if the move of a new value throws") {
  struct Fragile {
    explicit Fragile(int* moves) : moves_left(moves) {}
    Fragile(Fragile&& other) : moves_left(other.moves_left) {
      if ((*moves_left)-- == 0) throw std::runtime_error("no more moves");
    }
    int* moves_left;
    SharedNumber owned;
  };
  const auto owned = std::make_shared<int>(1);
  int moves = 100;
  {
    Result<Fragile> to = Fragile(&moves);
    to->owned = owned;
    Result<Fragile> from = Fragile(&moves);
    moves = GENERATE(0, 1);
    CHECK_THROWS_AS(to = std::move(from), std::runtime_error);
    CHECK(owned.use_count() == (to ? 2 : 1));
  }
  CHECK(owned.use_count() == 1);
}

}  // namespace
}  // namespace cluster
