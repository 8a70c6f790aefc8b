// One large body from one process to another.
#pragma once

#include <cstddef>

namespace bench {

inline constexpr std::size_t body_part_size = 1 << 20;  // The size of each write.

struct BodyResult {  // Lies in memory that the processes share.
  double seconds = 0;
  double cpu_s = 0;  // The time of both processes.
  double sender_memory_mib = 0;
  double receiver_memory_mib = 0;
};

double peak_memory_mib();  // Returns the most that this process has had resident.

// Sends the parts with OpenSSL on a blocking socket, with the cipher that nodes choose. Throws if
// that fails.
BodyResult send_by_openssl(std::size_t parts);

}  // namespace bench
