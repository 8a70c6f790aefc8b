# This program replaces operator new, so it is separate from the other tests.
cluster_test(unit_allocations SOURCES *.cpp LINK cluster::replog)
