// An earlier header: its declarations have moved.
#pragma once

#include "model/records.hpp"  // Programs may rely on getting these too.
#include "registry/state/tasks_of_agents.hpp"
