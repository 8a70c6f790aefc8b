// `cluster backup` and `cluster restore` share this output.
#pragma once

#include "cluster/client/masters.hpp"
#include "json.hpp"

namespace cluster::app {

Json head_json(const MasterBackup&);
void warn_of_undecided(const MasterBackup&);
void remind_of_secrets_key(const MasterBackup&);

}  // namespace cluster::app
