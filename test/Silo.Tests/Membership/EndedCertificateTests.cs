using System.Text.Json;
using GrainDb.Membership;
using GrainDb.Membership.Files;
using GrainDb.Membership.Leading;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;

namespace GrainDb.Silo.Tests.Membership;

/// <summary>
/// Nodes start after 400 days without power. TLS uses the true clock, so their certificates are dated back instead.
/// </summary>
[OnlyInCi]
public sealed class EndedCertificateTests : IAsyncDisposable
{
    private readonly Members _members = new();
    private readonly Authority _authority;

    public EndedCertificateTests() =>
        _authority = JsonSerializer
            .Deserialize(File.ReadAllText(Path.Combine(_members.Data, "founding")), FileJson.Default.FoundingFile)!
            .Record.Authority;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _members.DisposeAsync();

    [Fact]
    public async Task Voters_sign_their_own_with_the_same_authority_and_another_node_names_the_cause()
    {
        var (a, b, c) = await _members.ThreeVotersAsync();
        var d = await _members.JoinAsync("d", a);
        var tokens = new JoinTokens(() => a, TimeProvider.System);
        await tokens.RevokeAsync((await tokens.ListAsync(Token)).Single().Id, Token);
        await AgeAsync(a, b, c, d);

        a = await _members.StartAsync("a", tokenFile: "");
        GroupMember[] voters = [a, await _members.StartAsync("b", a), await _members.StartAsync("c", a)];
        await Task.WhenAll(voters.Select(voter => voter.JoinAsync())).WaitAsync(Hanging.Limit, Token);
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => _members.StartAsync("d", a));

        Assert.All(voters, voter => Assert.Equal(_authority.Certificate, voter.Directory.Authority!.TrimEnd()));
        Assert.Contains("the certificate of node d ended", refusal.Message, StringComparison.Ordinal);
        var token = await tokens.CreateAsync("new", TimeSpan.FromHours(1), Token);
        await File.WriteAllTextAsync(_members.TokenFile, token.Token, Token);
        await _members.JoinAsync("d", a);
    }

    [Fact]
    public async Task A_voter_that_was_removed_stays_out_and_leaves_the_address_books()
    {
        var (a, b, c) = await _members.ThreeVotersAsync();
        await AgeAsync(c);
        (_members.Removed, _members.Rows) = ("c", [new("c", c.Self.Incarnation!.Value, IsRemoved: true)]);
        await Members.UntilAsync(() => IsForgottenBy(a) && IsForgottenBy(b));

        var removed = await _members.StartAsync("c", a, tokenFile: "");

        var refusal = await Assert.ThrowsAsync<StartRefusedException>(removed.JoinAsync);
        Assert.StartsWith("node c was removed", refusal.Message, StringComparison.Ordinal);

        static bool IsForgottenBy(GroupMember member) =>
            member.Directory.Addresses?.All(entry => entry.Node != "c") == true;
    }

    [Fact]
    public async Task An_earlier_directory_of_a_removed_voter_cannot_sign_its_way_back()
    {
        var (a, _, c) = await _members.ThreeVotersAsync();
        await AgeAsync(c);
        var removal = new Removal("c", Guid.NewGuid(), TimeProvider.System.GetUtcNow().AddDays(-1), IsShutOut: true);

        c = await _members.StartAsync("c", a, tokenFile: "");

        var signed = c.Directory.Certificate!;
        Assert.True(signed.End > TimeProvider.System.GetUtcNow());
        Assert.NotNull(RemovalRules.FindObjection([removal], c.Self, CertificateHolder.Of(signed.Certificate)));
    }

    [Fact]
    public void The_newest_removals_outlive_the_certificates_that_a_leader_has_signed()
    {
        var removals = Enumerable
            .Range(0, RemovalRules.KeptRemovals + 10)
            .Select(_ => new Removal(
                "b",
                Guid.NewGuid(),
                DateTimeOffset.UnixEpoch,
                IsShutOut: true,
                IsNameReused: true
            ))
            .ToList();

        Assert.Equal(
            removals[10..],
            RemovalRules.Next(removals, [], _ => false, _ => false, DateTimeOffset.UnixEpoch.AddYears(5))
        );
    }

    private async Task AgeAsync(params GroupMember[] members)
    {
        await _members.StopAsync(members);
        var issued = TimeProvider.System.GetUtcNow().AddDays(-400);
        foreach (var member in members)
        {
            using var key = Authority.NewKey();
            var (node, incarnation) = (member.Self.Node, member.Self.Incarnation);
            member.Directory.Certificate = NodeCertificate.Of(
                _authority.Issue(node, key.ExportSubjectPublicKeyInfo(), ["localhost"], issued, incarnation),
                key
            );
        }
    }
}
