#include "master/state/shared_deque.hpp"

#include <deque>
#include <random>

#include "tests/catch.hpp"

namespace cluster::test {

TEST_CASE("the copies of a shared queue keep their items while it changes", "[registry]") {
  const unsigned seed = GENERATE(1U, 2U, 3U);
  CAPTURE(seed);
  std::mt19937 random(seed);
  SharedDeque<int> queue;
  std::deque<int> model;
  std::vector<std::pair<SharedDeque<int>, std::deque<int>>> copies;
  for (int step = 0; step < 8000; ++step) {
    const bool grows = model.empty() || random() % 10 < (step % 4000 < 2000 ? 6U : 2U);
    const std::size_t at = model.empty() || random() % 2 == 0 ? 0 : random() % model.size();
    if (grows) {
      queue.push_back(step);
      model.push_back(step);
    } else if (random() % 4 == 0) {
      queue.change(at) = model[at] = step;
    } else {
      queue.erase(at);
      model.erase(model.begin() + static_cast<std::ptrdiff_t>(at));
    }
    if (random() % 50 == 0) copies.emplace_back(queue, model);
  }

  for (const auto& [copy, expected] : copies) {
    std::deque<int> items;
    for (std::size_t i = 0; i < copy.size(); ++i) items.push_back(copy[i]);
    REQUIRE(items == expected);
  }
}

TEST_CASE("a shared queue copies only the chunks that change", "[registry]") {
  const auto item = std::make_shared<int>();
  SharedDeque<std::shared_ptr<int>> queue;
  for (int i = 0; i < 20'000; ++i) queue.push_back(item);

  const auto copy = queue;
  queue.push_back(queue.take_front());

  CHECK(copy.size() == 20'000);
  CHECK(item.use_count() < 20'500);
}

}  // namespace cluster::test
