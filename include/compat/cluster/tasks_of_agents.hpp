// An earlier header: its declarations have moved.
#pragma once

#include "api/model/records.hpp"  // Programs may rely on getting these too.
#include "master/state/tasks_of_agents.hpp"
