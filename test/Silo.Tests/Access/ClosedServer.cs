using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;

namespace GrainDb.Silo.Tests.Access;

[CollectionDefinition(nameof(ClosedServer))]
public sealed class SharedClosedServer : ICollectionFixture<ClosedServer>;

public sealed record Reply(int Status, string Text, string Headers)
{
    public JsonNode Json => JsonNode.Parse(Text)!;
}

/// <summary>
/// The program with HTTPS and API keys, logging at the lowest level. After all its tests, no secret may be in its log
/// or its data.
/// </summary>
public sealed class ClosedServer : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private readonly TestCertificate _certificate = TestCertificate.Create();
    private readonly ConcurrentBag<string> _secrets = [];

    public GrainDbProcess Process { get; private set; } = null!;

    public HttpClient Client { get; private set; } = null!;

    /// <summary>Sends all its requests over one connection.</summary>
    public HttpClient Http2 { get; private set; } = null!;

    public string Admin { get; private set; } = "";

    public string AdminFile => Path.Combine(_directory.Path, "data", "admin.key");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static string IdOf(string secret) => secret.Split('_')[1];

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(
            Path.Combine(_directory.Path, "tls.pem"),
            $"{_certificate.Certificate}\n{_certificate.Key}",
            Token
        );
        var environment = new Dictionary<string, string>
        {
            ["GrainDb__LogLevel"] = "Trace",
            ["Logging__LogLevel__Default"] = "Trace",
            ["Logging__LogLevel__Microsoft.AspNetCore"] = "Trace",
            ["GrainDb__IdempotencyMegabytes"] = "1",
            ["GrainDb__IdempotencySeconds"] = "3600",
        };
        Process = GrainDbProcess.Start(
            _directory.Path,
            environment,
            "--nodes",
            "1",
            "--http",
            "https://127.0.0.1:0",
            "--tls-cert",
            "tls.pem",
            "--auth",
            "keys"
        );
        await UntilAsync(() => Task.FromResult(Process.Output.Contains("graindb ready", StringComparison.Ordinal)));
        Client = new HttpClient(new SocketsHttpHandler { SslOptions = _certificate.Trust, AllowAutoRedirect = false })
        {
            BaseAddress = new(Process.Output.Split("http=")[1].Trim()),
            Timeout = Hanging.Limit,
        };
        Http2 = _certificate.NewHttp2Client(Client.BaseAddress);
        _secrets.Add(Admin = (await File.ReadAllTextAsync(AdminFile, Token)).Trim());

        // A user confuses id and secret. This comes first, because the log leaves out events that repeat often.
        Assert.Equal(404, (await SendAsync(Admin, $"DELETE /v1/admin/keys/{Admin}")).Status);
        var joinToken = $"gdbjoin_{Guid.NewGuid():N}_{Guid.NewGuid():N}";
        _secrets.Add(joinToken);
        Assert.Equal(400, (await SendAsync(Admin, $"DELETE /v1/admin/tokens/{joinToken}")).Status);
        Assert.Equal(
            201,
            (
                await SendAsync(Admin, "PUT /v1/keyspaces/sorted", "{'partitioning':'range','splitKeys':['b/split']}")
            ).Status
        );
        Assert.Equal(
            201,
            (await SendAsync(Admin, "PUT /v1/keyspaces/hashed", "{'partitioning':'hash','partitions':1}")).Status
        );
    }

    public async ValueTask DisposeAsync()
    {
        using var directory = _directory;
        await using var process = Process;
        Client?.Dispose();
        Http2?.Dispose();
        if (OperatingSystem.IsWindows())
            process.Kill();
        else
            process.Terminate();
        await process.ExitAsync(CancellationToken.None);
        Assert.Contains("/v1/admin/keys/*** ", process.Errors, StringComparison.Ordinal); // ASP.NET did log requests
        Assert.Contains("/v1/admin/tokens/*** ", process.Errors, StringComparison.Ordinal);
        var files = Directory
            .GetFiles(Path.GetDirectoryName(AdminFile)!, "*", SearchOption.AllDirectories)
            .Where(file => file != AdminFile);
        foreach (
            var bytes in files.Select(File.ReadAllBytes).Append(Encoding.UTF8.GetBytes(process.Errors + process.Output))
        )
            Assert.DoesNotContain(_secrets.Append(_certificate.Key.Split('\n')[2]), secret =>
                bytes.AsSpan().IndexOf(Encoding.ASCII.GetBytes(secret[^50..^20])) >= 0
            );
    }

    /// <summary>Creates a key, and returns its secret.</summary>
    public async Task<string> CreateAsync(string role, string members = "'expires':'1d'")
    {
        var created = await SendAsync(Admin, "POST /v1/admin/keys", $"{{'name':'a {role}','role':'{role}',{members}}}");
        Assert.True(created.Status == 201, created.Text);
        _secrets.Add((string)created.Json["key"]!);
        return (string)created.Json["key"]!;
    }

    /// <summary>Returns the header that a browser sends.</summary>
    public (string, string) AsPassword(string secret)
    {
        var encoded = Convert.ToBase64String(Encoding.ASCII.GetBytes($"anybody:{secret}"));
        _secrets.Add(encoded);
        return ("Authorization", $"Basic {encoded}");
    }

    /// <summary>Sends a request like <c>GET /path</c>. The JSON has single quotes.</summary>
    public async Task<Reply> SendAsync(
        string? secret,
        string line,
        string? json = null,
        params (string Name, string Value)[] headers
    )
    {
        using var request = new HttpRequestMessage(new HttpMethod(line.Split(' ')[0]), line.Split(' ')[1]);
        request.Headers.Authorization = secret is null ? null : new("Bearer", secret);
        request.Content = json is null
            ? null
            : new StringContent(json.Replace('\'', '"'), Encoding.UTF8, "application/json");
        foreach (var (name, value) in headers.Append(("GrainDb-Timeout", "60s")))
            request.Headers.TryAddWithoutValidation(name, value);
        using var response = await Client.SendAsync(request, Token);
        return new(
            (int)response.StatusCode,
            await response.Content.ReadAsStringAsync(Token),
            response.Headers.ToString()
        );
    }

    /// <summary>Sends what an HTTP client would refuse or mend.</summary>
    public async Task<string> SendRawAsync(string line, string header)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(Client.BaseAddress!.Host, Client.BaseAddress.Port, Token);
        await using var tls = new SslStream(socket.GetStream());
        await tls.AuthenticateAsClientAsync(_certificate.Trust, Token);
        await tls.WriteAsync(
            Encoding.ASCII.GetBytes(
                $"{line} HTTP/1.1\r\nHost: db.example\r\nConnection: close\r\nGrainDb-Timeout: 60s\r\n{header}\r\n\r\n"
            ),
            Token
        );
        using var reader = new StreamReader(tls);
        return await reader.ReadToEndAsync(Token);
    }

    public async Task UntilAsync(Func<Task<bool>> holds)
    {
        // Another process has no event to wait for.
        for (var waiting = Stopwatch.StartNew(); !await holds(); await Task.Delay(20, Token))
        {
            if (Process.HasExited || waiting.Elapsed > Hanging.Limit)
                Assert.Fail(Process.Errors);
        }
    }
}
