// A program that is not a member uses the keys of a cluster's masters. Its copies take turns under
// a lock, share a counter, and see each other's messages.
// Run:  guest CONTEXT ann,  guest CONTEXT bob, ...
// CONTEXT names a cluster that you have saved with `cluster login` or `cluster context add`.
#include <cluster/contexts.hpp>
#include <cluster/recipes.hpp>
#include <iostream>

int main(int argc, char** argv) {
  if (argc != 3) return std::cerr << "usage: guest CONTEXT NAME\n", 2;
  auto credentials = cluster::Contexts::open(argv[1]);
  if (!credentials) return std::cerr << credentials.error().message() << "\n", 1;
  cluster::Runtime runtime = cluster::Runtime::threads({.security = credentials->tls()});
  auto registry = cluster::Registry::connect(runtime, {.members = credentials->masters()});
  if (!registry) return std::cerr << registry.error().message() << "\n", 1;

  // Each message of the others arrives once, even if a master fails meanwhile.
  auto opened = cluster::ConfigMap::open(*registry, "said", [](const auto& all) {
    for (const auto& [who, what] : all) std::cout << who << ": " << what.view() << "  ";
    std::cout << std::endl;
  });
  auto said = std::move(opened).get();
  if (!said) return std::cerr << said.error().message() << "\n", 1;

  for (std::string line; std::getline(std::cin, line);) {
    // One copy at a time speaks and gets the number of its turn.
    auto lock = cluster::Lock::acquire(*registry, "speaker").get().value();
    const auto turn = cluster::Counter(*registry, "turns").add(1).get().value();
    said->set(argv[2], cluster::Bytes(std::to_string(turn) + " " + line)).get().value();
    lock.release().get().value();
  }
}
