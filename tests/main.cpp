// The main function of all Catch2 programs. It exits with 77 if a test was skipped and none failed.
#include <atomic>
#include <iostream>
#include <string>

#if CLUSTER_CATCH_VERSION == 2
#define CATCH_CONFIG_RUNNER
#include <catch2/catch.hpp>
#else
#include <catch2/catch_session.hpp>
#endif

namespace {

constexpr int skipped_code = 77;
std::atomic<bool> has_skipped = false;

}  // namespace

void mark_skipped(const std::string& reason) {
  has_skipped = true;
  std::cout << "skipped: " << reason << std::endl;
}

int main(int argc, char** argv) {
  const int code = Catch::Session().run(argc, argv);
  if (code == skipped_code) return 1;  // Catch2 2 returns the number of failed assertions.
  return code == 0 && has_skipped ? skipped_code : code;
}
