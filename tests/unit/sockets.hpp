// Ports for servers in tests.
#pragma once

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <random>
#include <set>
#include <string>

#include "tests/catch.hpp"

namespace cluster::test {

// Reserves the number until this process ends; false if a test has done so before. It locks one
// byte of a file, as tests/system/harness.py does.
inline bool claim_port(std::uint16_t port) {
  static std::set<std::uint16_t> own;
  static const int file = [] {
    const std::string name = "cluster-test-ports-" + std::to_string(::getuid()) + ".lock";
    return ::open((std::filesystem::temp_directory_path() / name).c_str(),
                  O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  }();
  REQUIRE(file >= 0);
  struct flock byte = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = port, .l_len = 1};
  return own.insert(port).second && ::fcntl(file, F_SETLK, &byte) == 0;
}

// Returns an unused port of the loopback interface. It is outside of the range from which the
// system assigns ports, so a server can stop for a while and use it again.
inline std::uint16_t free_port() {
  static std::mt19937 random{std::random_device{}()};
  for (;;) {
    auto port = std::uniform_int_distribution<std::uint16_t>(12'000, 32'000)(random);
    int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    REQUIRE(fd >= 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    bool is_free = ::bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0;
    ::close(fd);
    if (is_free && claim_port(port)) return port;
  }
}

}  // namespace cluster::test
