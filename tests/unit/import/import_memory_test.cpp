// Tests that memory requests and limits stay apart.
#include "tests/unit/import/imported.hpp"

namespace cluster::importing {

TEST_CASE("a memory request below the limit is what the task reserves", "[import]") {
  const std::string text =
      GENERATE("services: {a: {image: x, mem_reservation: 64m, mem_limit: 256m}}\n",
               R"({"family": "f", "containerDefinitions": [
          {"name": "a", "image": "x", "memoryReservation": 64, "memory": 256}]})",
               R"(job "j" {
  group "g" {
    task "a" {
      driver = "docker"
      config { image = "x" }
      resources { memory = 48, memory_max = 240 }
    }
    task "b" {
      driver = "docker"
      config { image = "x" }
      resources { memory = 16 }
    }
  }
})");
  const Converted result = convert(text);
  CHECK(result.only().resources.mem() == Scalar::whole(64));
  CHECK(result.only().settings.mem_max == 256);
  CHECK_FALSE(result.only().settings.mem_burst);
}

}  // namespace cluster::importing
