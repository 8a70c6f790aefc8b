// Counts the allocations of three replicas for a batch of proposals.
#include <array>
#include <atomic>
#include <cstdlib>
#include <new>

#include "runtime/host.hpp"
#include "tests/unit/replog/replicas.hpp"

using namespace cluster;
using namespace cluster::replog::test;

namespace {

constexpr std::size_t batch_size = 4000;
std::atomic<std::size_t> allocations = 0;

// Returns each command as its result, which allocates nothing.
struct EchoState final : ReplicatedState {
  Result<Bytes> apply(const Entry& entry) override { return entry.data; }
  Result<SnapshotJob> begin_snapshot() override { return Error{Errc::unsupported, "unused"}; }
  Result<void> restore(SnapshotReader&) override { return {}; }
};

// The calls are made on the node thread, so that they form one batch on any machine.
template <class Call>
std::size_t allocations_of_batch(Replicas& members, Call call) {
  get(call());
  std::vector<decltype(call())> open;
  open.reserve(batch_size);
  const std::size_t before = allocations;
  runtime::run_on_node(members.runtime.host(), [&] {
    while (open.size() < batch_size) open.push_back(call());
  });
  get(std::move(open.back()));
  for (std::size_t i = 0; i < 3; ++i) get(members[i].read_barrier());
  return allocations - before;
}

}  // namespace

// If these were inlined, gcc would warn that `free` does not match `new`.
[[gnu::noinline]] void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
  allocations += 1;
  return std::malloc(size);
}
[[gnu::noinline]] void* operator new(std::size_t size) {
  if (void* memory = operator new(size, std::nothrow)) return memory;
  throw std::bad_alloc();
}
[[gnu::noinline]] void operator delete(void* memory) noexcept { std::free(memory); }
[[gnu::noinline]] void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }

TEST_CASE("a batch of proposals allocates little more than one of appends", "[replog][propose]") {
  std::array<EchoState, 3> states;
  Replicas members(
      3, [&](LogOptions& options) { options.state = &states.at(options.self.value() - 1); });
  const Bytes command(std::string(64, 'x'));

  const auto appends = allocations_of_batch(members, [&] { return members[0].append(command); });
  const auto proposals = allocations_of_batch(members, [&] { return members[0].propose(command); });

  CHECK(appends > 0);
  CHECK(proposals < appends + batch_size / 2);
}
