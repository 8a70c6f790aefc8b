// The part of a `Store` that talks to S3, through the machine's rclone. All methods block.
//
// S3 cannot rename, and credentials may lack the permission to delete. So a file is uploaded under
// its final name, after the marker FILE.writing. It counts once it has a manifest, or its marker is
// removed or emptied. The marker is needed because rclone takes the death of this program for the
// end of the data.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/files/subprocess.hpp"
#include "client/backups/store/store.hpp"

namespace cluster::backups {

inline constexpr std::string_view s3_scheme = "s3://";
inline bool is_in_s3(const std::string& place) { return place.starts_with(s3_scheme); }

class S3 {
 public:
  using Program = std::unique_ptr<agentlib::Subprocess>;

  S3(std::stop_token stop, Variables variables, std::vector<std::string> blocked_ranges)
      : stop_(std::move(stop)),
        variables_(std::move(variables)),
        blocked_ranges_(std::move(blocked_ranges)) {}

  Result<std::unique_ptr<Sink>> upload(const std::string& place) const;
  Result<void> put(const std::string& place, ByteView) const;  // Writes a small object as a whole.
  Result<Program> download(const std::string& place) const;
  // An unfinished upload appears only as its marker.
  Result<FileSizes> list(const std::string& directory) const;
  // Removing a marker also removes what its upload has left.
  Result<void> remove(const std::string& place) const;

 private:
  class Upload;

  Result<FileSizes> objects_in(const std::string& directory) const;
  Result<void> remove_object(const std::string& place) const;
  Result<void> clear_marker(const std::string& place) const;
  Result<Program> start(std::vector<std::string> arguments, int input = -1) const;
  // Returns rclone's output.
  Result<std::string> run(std::vector<std::string> arguments, int input = -1) const;

  std::stop_token stop_;
  Variables variables_;
  std::vector<std::string> blocked_ranges_;
  bool is_hurried_ = false;  // A silent server is given up within seconds.
};

}  // namespace cluster::backups
