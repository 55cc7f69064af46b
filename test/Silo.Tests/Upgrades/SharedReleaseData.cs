namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>One server for all tests that need one with something of everything in it.</summary>
/// <remarks>It runs alone: servers of one process share the metrics of nodes that have the same name.</remarks>
[CollectionDefinition(nameof(SharedReleaseData), DisableParallelization = true)]
public sealed class SharedReleaseData : ICollectionFixture<ReleaseData>;
