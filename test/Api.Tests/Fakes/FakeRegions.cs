using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Regions;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Answers as a node of region <c>us</c> that is cut off from the home <c>eu</c>.</summary>
internal sealed class FakeRegions : IRegions
{
    public Task<IReadOnlyList<RegionStatus>> GetRegionsAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<RegionStatus>>([
            new("eu", [new("eu1", Live: false)], IsWitness: false, IsOwn: false, "it has the catalog", []),
            new(
                "us",
                [new("us1", Live: true)],
                IsWitness: false,
                IsOwn: true,
                WhyNoFailover: null,
                [new("eu", 2, new Timestamp(0x10), TimeSpan.FromSeconds(3), Records: null)]
            ),
        ]);
}
