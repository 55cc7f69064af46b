using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Xunit.Sdk;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>Nodes of a release that keep their own membership: three in region eu, and one in us.</summary>
public sealed class ReleaseMembershipTests
{
    private static readonly string[] Nodes = ["eu1", "eu2", "eu3", "us1"];

    [LongTheory]
    [InlineData("5468e57a")]
    [InlineData("c5bed4e8")]
    [InlineData("6d7058cc")]
    [InlineData("f052d72b")]
    [InlineData("947b2bd7")]
    [InlineData("ec070039")]
    public async Task A_region_starts_alone_and_then_all_nodes_find_each_other_at_new_addresses(string release)
    {
        using var archive = new ReleaseArchive($"{release}-membership");
        ProlongCertificates(archive, Nodes);
        var replicas = Nodes.Select(node => archive.Text($"data/{node}/cluster/replica.json")).ToList();
        var ports = Nodes.ToDictionary(node => node, _ => TestPorts.Take(), StringComparer.Ordinal);
        var join = string.Join(',', ports.Values.Select(port => $"127.0.0.1:{port}"));
        var servers = new List<ReleaseServer>();
        try
        {
            // The catalog is in eu. So us1 has only catalog.json, and commits.json for its reader.
            var us = Start("us1");
            await us.ReadyAsync();
            await us.AssertAnswersAsync(archive.Answers("alone.jsonl"));

            await Task.WhenAll(Nodes[..3].Select(node => Start(node).ReadyAsync()));
            foreach (var server in servers[1..])
                await server.AssertAnswersAsync(archive.Answers());
            await servers[^1].SendAsync(HttpMethod.Put, "/v1/kv/near/greeting", "from eu", "text/plain");
            Assert.Equal("from eu", (await us.ReadAsync("/v1/kv/near/greeting")).Body);

            // The group takes a change, and none of its voters had to replace its replica.
            await servers[^1].SendAsync(HttpMethod.Post, "/v1/admin/tokens", """{"name":"today"}""");
            Assert.Equal(replicas, Nodes.Select(node => archive.Text($"data/{node}/cluster/replica.json")));
            Assert.DoesNotContain(Nodes, node => Directory.Exists(archive[$"data/{node}/cluster/replica.damaged"]));
        }
        finally
        {
            await Task.WhenAll(servers.Select(server => server.DisposeAsync().AsTask()));
        }

        ReleaseServer Start(string node)
        {
            servers.Add(
                new ReleaseServer(
                    archive,
                    ("Node", node),
                    ("Join", join),
                    ("ClusterPort", $"{ports[node]}"),
                    ("SiloPort", "0"),
                    ("GatewayPort", "0")
                )
            );
            return servers[^1];
        }
    }

    [LongTheory]
    [InlineData("ec070039")]
    public async Task A_new_database_that_waited_for_its_nodes_still_refuses_writes(string release)
    {
        using var archive = new ReleaseArchive($"{release}-waiting");
        ProlongCertificates(archive, ["eu1"]);
        await using var server = new ReleaseServer(
            archive,
            ("Node", "eu1"),
            ("ClusterPort", $"{TestPorts.Take()}"),
            ("SiloPort", "0"),
            ("GatewayPort", "0")
        );
        await server.ReadyAsync();

        var refusal = await Assert.ThrowsAsync<TrueException>(PutAsync);
        await server.SendAsync(HttpMethod.Post, "/v1/admin/allow-writes", "");
        await PutAsync();

        Assert.Contains("only 1 of the 3 nodes", refusal.Message, StringComparison.Ordinal);

        Task PutAsync() => server.SendAsync(HttpMethod.Put, "/v1/kv/default/early", "today", "text/plain");
    }

    /// <summary>
    /// TLS asks the real clock. So each certificate is signed again with a later end. Its names, keys and extensions
    /// stay as the release made them.
    /// </summary>
    private static void ProlongCertificates(ReleaseArchive archive, string[] nodes)
    {
        using var key = ECDsa.Create();
        key.ImportFromPem(archive.Text("authority.key"));
        var signer = X509SignatureGenerator.CreateForECDsa(key);
        var end = DateTimeOffset.UtcNow.AddYears(1);
        foreach (
            var file in nodes.SelectMany(node =>
                new[] { "ca", "node" }.Select(name => $"data/{node}/cluster/{name}.pem")
            )
        )
        {
            var pem = archive.Text(file);
            using var old = X509Certificate2.CreateFromPem(pem);
            var request = new CertificateRequest(old.SubjectName, old.PublicKey, HashAlgorithmName.SHA256);
            foreach (var extension in old.Extensions)
                request.CertificateExtensions.Add(extension);
            using var prolonged = request.Create(
                old.IssuerName,
                signer,
                new DateTimeOffset(old.NotBefore),
                end,
                old.SerialNumberBytes.Span
            );
            var privateKey = pem[PemEncoding.Find(pem).Location.End..];
            File.WriteAllText(archive[file], prolonged.ExportCertificatePem() + privateKey + "\n");
        }
    }
}
