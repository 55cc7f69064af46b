using GrainDb.Engine.Replication;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Replication;

public sealed class TransferPaceTests
{
    private static readonly TimeSpan Usual = TimeSpan.FromMilliseconds(2);

    private readonly FakeTimeProvider _time = new();
    private readonly TransferPace _pace;

    public TransferPaceTests()
    {
        _pace = new TransferPace(_time);
        for (var i = 0; i < 10_000; i++)
            _pace.NoteCommit(Usual);
        Assert.Equal(1, _pace.Next());
    }

    [Fact]
    public void ATransferThatNobodyFeelsGoesOnAtFullRate() => Assert.Equal(1, After(windows: 10, Usual * 2));

    [Fact]
    public void ATransferSlowsDownWhileCommitsTakeLongerAndThenRecovers()
    {
        Assert.Equal(0.25, After(windows: 2, Usual * 10));
        Assert.Equal(TransferPace.Slowest, After(windows: 10, Usual * 10));
        Assert.Equal(1, After(windows: 20, Usual));
    }

    [Fact]
    public void TheLongPausesOfASlowTransferDoNotBringTheFullRateBack()
    {
        After(windows: 10, Usual * 10);
        _time.Advance(TransferPace.Window);

        Assert.Equal(TransferPace.Slowest, After(windows: 1, Usual * 10));
    }

    [Fact]
    public void WithoutClientsNobodyWaits()
    {
        _time.Advance(TransferPace.Window);
        _pace.NoteCommit(TimeSpan.FromSeconds(1));

        Assert.Equal(1, _pace.Next());
    }

    private double After(int windows, TimeSpan commits)
    {
        var rate = 0.0;
        for (var window = 0; window < windows; window++)
        {
            for (var i = 0; i < 100; i++)
                _pace.NoteCommit(commits);
            _time.Advance(TransferPace.Window);
            rate = _pace.Next();
        }

        return rate;
    }
}
