using GrainDb.Membership.Files;
using GrainDb.Membership.Leading;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;
using GrainDb.Membership.Wire;

namespace GrainDb.Silo.Tests.Membership;

/// <summary>A removal ends a node's rights, and leaves those of a later node of its name.</summary>
[OnlyInCi]
public sealed class RemovalTests
{
    private static readonly DateTimeOffset Now = new(2026, 5, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly Removal Noted = new("b", new Guid(1, 0, 0, new byte[8]), Now);

    [Theory]
    [InlineData(true, false, 11, false)]
    [InlineData(false, true, 9, false)]
    [InlineData(false, true, 11, true)]
    [InlineData(false, false, 0, true)]
    public void Ports_close_after_the_vote_and_the_silo(bool votes, bool runs, int minutes, bool isShutOut)
    {
        var next = RemovalRules.Next([Noted], [], _ => votes, _ => runs, Now.AddMinutes(minutes));

        Assert.Equal(isShutOut, Assert.Single(next).IsShutOut);
    }

    [Fact]
    public void A_certificate_without_an_incarnation_is_refused_only_if_it_cannot_be_of_a_successor()
    {
        var (earlier, later) = (new CertificateHolder("b", null, Now.AddDays(-1)), Now.AddMinutes(1));
        CatalogNode[] successor = [new("b", Guid.NewGuid(), IsRemoved: false)];
        var reused = Assert.Single(RemovalRules.Next([Noted], successor, _ => true, _ => true, later));

        Assert.True(Noted.Covers(earlier));
        Assert.False(Noted.Covers(earlier with { Node = "c" }));
        Assert.False(Noted.Covers(earlier with { IssuedAt = later }));
        Assert.False(reused.Covers(earlier));
        Assert.True(reused.IsShutOut && reused.Covers(earlier with { Incarnation = Noted.Incarnation }));
    }

    [Theory]
    [InlineData(-1, true)]
    [InlineData(1, false)]
    public void Another_directory_of_a_removed_node_needs_a_certificate_from_after_the_removal(int days, bool isRefused)
    {
        var sender = new Sender("b", Guid.NewGuid(), "b:1", Incarnation: Guid.NewGuid());
        var shown = new CertificateHolder("b", sender.Incarnation, Noted.NotedAt.AddDays(days));

        Assert.Equal(isRefused, RemovalRules.FindObjection([Noted], sender, shown) is not null);
    }

    /// <summary>Its certificate has no incarnation, so no port refuses it once the name is used again.</summary>
    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, false, false)]
    [InlineData(true, true, true)]
    public void A_removed_node_starts_a_silo_only_while_the_vote_of_its_name_is_its_own(
        bool votes,
        bool hasSuccessor,
        bool isRefused
    )
    {
        CatalogNode[] rows = hasSuccessor ? [new("b", Guid.NewGuid(), IsRemoved: false)] : [];
        var removals = RemovalRules.Next([Noted], rows, _ => votes, _ => true, Now);
        var sender = new Sender("b", Guid.NewGuid(), "b:1", Incarnation: Noted.Incarnation);

        var objection = RemovalRules.FindObjectionToSilo(removals, _ => votes, sender, new("b", null, Now.AddDays(-1)));

        Assert.Equal(isRefused, objection is not null);
    }

    [Fact]
    public async Task Only_the_name_of_the_shown_certificate_is_renewed_and_not_after_its_removal()
    {
        await using var members = new Members();
        var a = await members.JoinAsync("a"); // the only voter, so no port refuses it
        Assert.NotNull((await RenewAsync(a.Self)).Certificate);
        Assert.Equal(VerdictKind.Refused, (await RenewAsync(a.Self with { Node = "b" })).Verdict.Kind);

        members.Rows = [new("a", a.Self.Incarnation!.Value, IsRemoved: true)];

        using var limit = new CancellationTokenSource(Hanging.Limit);
        while ((await RenewAsync(a.Self with { Incarnation = null })).Certificate is not null)
            limit.Token.ThrowIfCancellationRequested(); // the leader looks at the catalog with its next tick
        Assert.Contains("was removed", (await RenewAsync(a.Self)).Verdict.Reason, StringComparison.Ordinal);

        async Task<CertificateAnswer> RenewAsync(Sender sender)
        {
            using var key = Authority.NewKey();
            var order = new CertificateOrder(sender, key.ExportSubjectPublicKeyInfo(), ["localhost"], Token: null);
            return await Members.AskAsync(a, Calls.Certify, order);
        }
    }

    [Fact]
    public async Task A_removed_node_does_not_start_also_without_a_catalog_and_its_name_is_free()
    {
        await using var members = new Members();
        var a = await members.JoinAsync("a");
        var b = await members.JoinAsync("b", a);
        await members.StopAsync(b);
        members.Rows = [new("b", b.Self.Incarnation!.Value, IsRemoved: true)];
        await Members.UntilAsync(() => a.ShutOut.Refuses(b.Certificate.Certificate));

        members.Rows = [];
        await members.StopAsync(a);
        a = await members.JoinAsync("a");
        await Members.UntilAsync(() => a.ShutOut.Refuses(b.Certificate.Certificate));
        var removed = await members.StartAsync("b", a);
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(removed.JoinAsync);
        Assert.StartsWith("node b was removed", refusal.Message, StringComparison.Ordinal);

        var successor = await members.JoinAsync("b", a, data: members["empty"]);
        Assert.False(a.ShutOut.Refuses(successor.Certificate.Certificate));
    }
}
