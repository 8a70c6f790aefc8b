// Brings the copy of a persistent volume up to date with the machine's rsync, for moves from or
// to older agents, and for the snapshots of older clients. Tasks may write to the volume meanwhile,
// except during the last copy.
//
// rsync skips files whose size and modification time have not changed, which misses some changes.
// So the sender first sends the stamps of its files (file_stamps.hpp), and the receiver resets the
// time of each file whose stamp differs from that of the previous copy.
//
// Problems are written to stderr. The functions return exit codes.
#pragma once

#include <string>
#include <vector>

// Writes a file that the sender needs, and returns its path; empty, with errno: there is no room
// for it. The caller removes it.
std::string write_sender_settings();

// The two ends of a copy. Each talks to the other by stdin and stdout.
int serve_volume(const std::string& settings, const std::string& volume, bool is_last,
                 bool sends_stamps);
int fetch_volume(const std::string& copy, bool is_last);

// Carries out `exec_pause_volume`. The caller resumes the tasks.
int keep_paused(const std::vector<std::string>& runs);

// Copies volumes on this machine. `paths` has each volume, and then what it is copied to.
int begin_copies(const std::string& settings, const std::vector<std::string>& paths);
// Completes them while the tasks with these run directories stand still. The caller must let them
// go on if this is interrupted.
int finish_copies(const std::string& settings, const std::vector<std::string>& paths,
                  const std::vector<std::string>& runs);
