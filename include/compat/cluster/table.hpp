// An earlier header: its declarations have moved.
#pragma once

#include "master/state/table.hpp"
