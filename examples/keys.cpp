// Shared keys: two buyers want the last pear, and everybody learns what happens to it.
// Run:  keys DIRECTORY PORT
#include <chrono>
#include <cluster/node.hpp>
#include <iostream>

using namespace cluster;
using namespace std::chrono_literals;

int main(int, char** argv) {
  Runtime runtime = Runtime::threads();
  Node node = Node::open(runtime, {.directory = argv[1],
                                   .listen = {"127.0.0.1", std::uint16_t(std::stoul(argv[2]))},
                                   .enrollment = {.create = true}})
                  .value();  // Throws on failure, like all calls below.
  Registry& registry = node.registry();

  registry.put("stock/pears", Bytes("1")).get().value();
  const KeyValue pears = registry.get("stock/pears").get().value().value();

  // Both have read that there is one. All of a transaction happens, or nothing of it.
  Revision sold;
  for (const char* buyer : {"ann", "bob"}) {
    const auto is_as_read = Compare::to_modified("stock/pears", Compare::Is::equal, pears.modified);
    auto done = registry
                    .transact({.when = {is_as_read},
                               .then = {DeleteKeys{KeyRange::key("stock/pears")},
                                        PutKey{.key = "sold/pears", .value = Bytes(buyer)}}})
                    .get()
                    .value();
    std::cout << buyer << (done.succeeded ? " has it\n" : " was too late\n");
    if (done.succeeded) sold = done.revision;
  }

  // A key that goes by itself after a second. A lease is renewed as long as this program lives,
  // unless its second argument is false.
  const LeaseInfo second = registry.grant_lease(1s, false).get().value();
  registry.put({.key = "stock/plums", .value = Bytes("9"), .lease = second.id}).get().value();

  // Receives every later change once.
  auto changes = registry.watch(KeyRange::prefix("stock/"), {.from = sold.next()}).value();
  for (bool is_there = true; is_there;) {
    for (const KeyEvent& event : changes.next().get().value().events) {
      is_there = event.kind == KeyEvent::Kind::put;
      std::cout << event.now.key << (is_there ? " is there" : " is gone") << std::endl;
    }
  }
}
