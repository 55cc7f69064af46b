using GrainDb.Silo.Clustering;

namespace GrainDb.Silo.Tests.Clustering;

/// <summary>Whether the holder of a name still runs: a wrong "it is over" lets two nodes of one name run.</summary>
public sealed class NameHolderTests
{
    private static readonly DateTime Beat = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);
    private static readonly TimeSpan Start = TimeSpan.FromSeconds(100);

    private static HolderVerdict First(
        SiloAnswer answer,
        SiloStatus status = SiloStatus.Active,
        bool isOnThisHost = true
    ) => new NameHolder(isOnThisHost, isProcessKnown: false).Judge(status, Beat, answer, Start);

    [Theory]
    [InlineData(SiloStatus.Joining)]
    [InlineData(SiloStatus.Active)]
    public void One_that_answers_runs(SiloStatus status) =>
        Assert.Equal(HolderVerdict.Runs, First(SiloAnswer.Itself, status));

    [Theory]
    [InlineData(SiloStatus.ShuttingDown)]
    [InlineData(SiloStatus.Stopping)]
    public void One_that_is_stopping_is_waited_for(SiloStatus status) =>
        Assert.Equal(HolderVerdict.Wait, First(SiloAnswer.Itself, status));

    [Fact]
    public void On_this_host_a_port_that_nobody_listens_on_proves_the_end() =>
        Assert.Equal(HolderVerdict.IsOver, First(SiloAnswer.Gone));

    [Fact]
    public void From_another_host_it_proves_nothing_while_heartbeats_come()
    {
        var holder = new NameHolder(isOnThisHost: false, isProcessKnown: false);
        Assert.Equal(HolderVerdict.Wait, holder.Judge(SiloStatus.Active, Beat, SiloAnswer.Gone, Start));
        Assert.Equal(
            HolderVerdict.Runs,
            holder.Judge(SiloStatus.Active, Beat.AddSeconds(2), SiloAnswer.Gone, Start + TimeSpan.FromSeconds(2))
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Neither_answer_nor_heartbeat_for_three_periods_is_the_end(bool isPortFree)
    {
        var answer = isPortFree ? SiloAnswer.Gone : SiloAnswer.Silence;
        var holder = new NameHolder(isOnThisHost: false, isProcessKnown: false);
        Assert.Equal(HolderVerdict.Wait, holder.Judge(SiloStatus.Active, Beat, answer, Start));
        Assert.Equal(
            HolderVerdict.Wait,
            holder.Judge(SiloStatus.Active, Beat, answer, Start + NameHolder.Stale - TimeSpan.FromTicks(1))
        );
        Assert.Equal(HolderVerdict.IsOver, holder.Judge(SiloStatus.Active, Beat, answer, Start + NameHolder.Stale));
    }

    [Fact]
    public void A_process_that_is_known_to_be_there_is_never_over_by_silence()
    {
        var holder = new NameHolder(isOnThisHost: true, isProcessKnown: true);
        Assert.Equal(HolderVerdict.Wait, holder.Judge(SiloStatus.Active, Beat, SiloAnswer.Silence, Start));
        Assert.Equal(
            HolderVerdict.Wait,
            holder.Judge(SiloStatus.Active, Beat, SiloAnswer.Silence, Start + (10 * NameHolder.Stale))
        );
    }
}
