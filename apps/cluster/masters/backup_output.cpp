#include "masters/backup_output.hpp"

#include <cstdio>

#include "text.hpp"

namespace cluster::app {

Json head_json(const MasterBackup& head) {
  return {{"cluster", to_hex(head.cluster)},
          {"member", head.member.value()},
          {"first", head.first},
          {"end", head.end},
          {"decided_end", head.decided_end},
          {"term", head.term},
          {"taken_at", utc_text(head.taken_at)},
          {"snapshot_bytes", head.snapshot_bytes},
          {"secrets_keys", head.secrets_keys ? Json(*head.secrets_keys) : Json()}};
}

void warn_of_undecided(const MasterBackup& head) {
  if (head.decided_end == head.end) return;
  complain("entries from " + std::to_string(head.decided_end) +
           " on were received by this master, but perhaps never confirmed");
}

void remind_of_secrets_key(const MasterBackup& head) {
  if (head.secrets_keys && head.secrets_keys->empty()) {
    std::puts("The backup has no secrets, so it can be restored without secrets.key.");
    return;
  }
  for (const std::string& key : head.secrets_keys.value_or(std::vector<std::string>())) {
    std::printf("A restore needs the key %s.\n", for_terminal(key).c_str());
  }
  std::printf(
      "A backup does not contain secrets.key, without which secrets cannot be decrypted. Keep a "
      "copy\n"
      "of that file; a restored master needs it in the directory of --certs, or as --secrets-key "
      "FILE.\n");
}

}  // namespace cluster::app
