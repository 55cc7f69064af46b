using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Records requests. Each range has one gap, whose last key is no plain text.</summary>
internal sealed class FakeDamage : IRangeDamage
{
    public List<string> Requests { get; } = [];

    public Task<GiveUpPlan> PreviewAsync(RangeId range, CancellationToken cancellationToken) =>
        Answer(range, "preview");

    public Task<GiveUpPlan> GiveUpAsync(RangeId range, string plan, CancellationToken cancellationToken) =>
        Answer(range, plan);

    private Task<GiveUpPlan> Answer(RangeId range, string request)
    {
        Requests.Add($"{range.Value} {request}");
        var at = Timestamp.FromParts(1000, 0);
        var gap = new KeyGap("a"u8.ToArray(), Timestamp.Max, "b\n"u8.ToArray(), at, at, at, 8000, []);
        return Task.FromResult(
            new GiveUpPlan(FakeRecovery.Plan, new(range, "bank", [], null, 1, []), [new(gap, 2, [])], [])
        );
    }
}
