using GrainDb.Client;
using Orleans.EventSourcing;
using Orleans.Providers;
using Orleans.Streams;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace GrainDb.Providers.Tests;

/// <summary>
/// What Orleans builds on a grain storage. Each test reads through a new activation, or in the database.
/// </summary>
public sealed class OrleansFeaturesTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Transactions_commit_and_abort(Way way)
    {
        IPage[] pages = [hosts.Grain<IPage>(way), hosts.Grain<IPage>(way)];
        var transactions = hosts[way].GetRequiredService<ITransactionClient>();
        await Task.WhenAll(pages.Select(page => page.LeaveAsync()));

        await transactions.RunTransaction(TransactionOption.Create, () => SetAsync("committed"));
        await Assert.ThrowsAsync<OrleansTransactionAbortedException>(() =>
            transactions.RunTransaction(TransactionOption.Create, async Task () =>
            {
                await SetAsync("aborted");
                throw new InvalidOperationException();
            })
        );

        await Task.WhenAll(pages.Select(page => page.LeaveAsync()));
        Assert.Equal(["committed", "committed"], await Task.WhenAll(pages.Select(page => page.GetAsync())));
        Assert.Empty(hosts[way].GetRequiredService<Logged>().Find(9703, "grain page/"));

        Task SetAsync(string text) => Task.WhenAll(pages.Select(page => page.SetAsync(text)));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Journaled_grains_keep_their_events(Way way)
    {
        foreach (var kind in new[] { typeof(LogDiary), typeof(StateDiary), typeof(RowDiary) })
        {
            var diary = hosts[way].GetRequiredService<IGrainFactory>().GetGrain<IDiary>(NewName(), kind.FullName);
            await diary.AddAndLeaveAsync(" one");
            Assert.Equal("new one two", await diary.AddAndLeaveAsync(" two"));
        }

        Assert.Empty(hosts[way].GetRequiredService<Logged>().Find(9703, "diary/"));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task PubSubStore_keeps_the_subscriptions_of_another_stream_provider(Way way)
    {
        var key = NewName();
        await hosts.Grain<INoteGrain>(way, key).SubscribeAsync("memory");
        await hosts[way]
            .GetRequiredKeyedService<IStreamProvider>("memory")
            .GetStream<object>("notes", key)
            .OnNextAsync("hello");

        Assert.Equal(["hello"], await hosts[way].GetRequiredService<Heard>().TakeAsync(key, 1));
        using var client = new GrainDbClient(hosts.Connection);
        Assert.Equal(
            1,
            await client
                .Keyspace("orleans-state")
                .CountAsync(KeyRange.Prefix($"{way}/pubsubrendezvous/memory%2Fnotes%2F{key}/"), Token)
        );
    }
}

public interface IPage : IGrainWithStringKey
{
    [Transaction(TransactionOption.Join)]
    Task SetAsync(string text);

    [Transaction(TransactionOption.Create)]
    Task<string> GetAsync();

    Task LeaveAsync();
}

public sealed class Page([TransactionalState("page")] ITransactionalState<Note> note) : Grain, IPage
{
    public Task SetAsync(string text) => note.PerformUpdate(state => state.Text = text);

    public Task<string> GetAsync() => note.PerformRead(state => state.Text);

    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

public interface IDiary : IGrainWithStringKey
{
    Task<string> AddAndLeaveAsync(string text);
}

public abstract class Diary : JournaledGrain<Note, string>, IDiary
{
    public async Task<string> AddAndLeaveAsync(string text)
    {
        RaiseEvent(text);
        await ConfirmEvents();
        DeactivateOnIdle();
        return State.Text;
    }

    protected override void TransitionState(Note state, string @event) => state.Text += @event;
}

[LogConsistencyProvider(ProviderName = "LogStorage")]
public sealed class LogDiary : Diary;

[LogConsistencyProvider(ProviderName = "StateStorage")]
public sealed class StateDiary : Diary;

[LogConsistencyProvider(ProviderName = "rows")]
public sealed class RowDiary : Diary;
