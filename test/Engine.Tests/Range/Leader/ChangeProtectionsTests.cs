using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Leader;

public sealed class ChangeProtectionsTests
{
    [Fact]
    public void A_feed_beyond_the_bound_is_protected_too_until_it_stops_asking()
    {
        var time = new FakeTimeProvider();
        var protections = new ChangeProtections(time);
        var now = Timestamp.FromParts(time.GetUtcNow().ToUnixTimeMilliseconds(), 0);
        var behind = now.Add(TimeSpan.FromSeconds(-5));
        for (var feed = 0; feed < ChangeProtections.MaxProtections; feed++)
            protections.Renew(Guid.NewGuid(), now);

        protections.Renew(Guid.NewGuid(), behind);

        Assert.Equal(behind, protections.Bound(now));
        time.Advance(2 * ReadProtection.Window);
        Assert.Equal(now, protections.Bound(now));
    }
}
