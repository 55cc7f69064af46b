using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GrainDb.Api.Errors;
using GrainDb.Api.Requests;
using GrainDb.Api.Telemetry;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;
using GrainDb.Silo.Configuration;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace GrainDb.Silo.Access;

/// <summary>
/// The certificate for HTTPS, from PEM files. A new connection reads the files again, at most once a second. That costs
/// an idle node nothing, and also notices a replaced link or directory, which a file watcher misses.
/// </summary>
internal sealed partial class HttpsCertificate
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly string _certificatePath;
    private readonly string _keyPath;
    private readonly TimeProvider _time;
    private (string Certificate, string Key) _loaded;

    /// <summary>A replaced one is left to the garbage collector, because handshakes may still use it.</summary>
    private SslStreamCertificateContext _current;

    private string? _problem;
    private string? _toldDates;
    private string? _toldIssuer;
    private long _checked;

    /// <exception cref="StartRefusedException">The files do not hold a certificate and its private key.</exception>
    public HttpsCertificate(string certificatePath, string? keyPath, TimeProvider time)
    {
        (_certificatePath, _keyPath, _time, _checked) = (
            certificatePath,
            keyPath ?? certificatePath,
            time,
            time.GetTimestamp()
        );
        try
        {
            _loaded = Read();
            _current = Parse(_loaded);
        }
        catch (Exception exception) when (IsOfFiles(exception))
        {
            throw new StartRefusedException(
                $"{Settings.TlsCertificate.Option} {certificatePath}: must be a PEM certificate whose unencrypted "
                    + $"private key is in {_keyPath}: {exception.Message.ReplaceLineEndings(" ")}",
                exception
            );
        }
    }

    public void Configure(ListenOptions listen, ConnectionPace pace)
    {
        var logger = listen.ApplicationServices.GetRequiredService<ILogger<HttpsCertificate>>();
        lock (_lock)
            TellWrongDates(logger); // no refusal: the node's replicas still serve the other nodes

        listen.Protocols = HttpProtocols.Http1AndHttp2; // the client chooses in the handshake
        listen.UseHttps(
            new TlsHandshakeCallbackOptions
            {
                // The caller's first message has come by now, so the dear part of the handshake follows at once.
                OnConnection = async handshake =>
                {
                    using var ending = CancellationTokenSource.CreateLinkedTokenSource(
                        handshake.CancellationToken,
                        handshake.Connection.ConnectionClosed
                    );
                    var host = (handshake.Connection.RemoteEndPoint as IPEndPoint)?.Address;
                    if (!await pace.WaitAsync(host, ending.Token))
                        throw new OperationCanceledException(); // Kestrel closes the connection quietly
                    await SocketThreadMiddleware.LeaveAsync(); // a socket's thread must not read files
                    return new SslServerAuthenticationOptions { ServerCertificateContext = GetCurrent(logger) };
                },
            }
        );
        RejectionDocuments.Apply(listen);
    }

    /// <summary>
    /// Returns the certificate in the files. While they are unusable, as between the renewal of one and of the other,
    /// or the dates of their certificate do not hold now, it returns the last good one.
    /// </summary>
    public SslStreamCertificateContext GetCurrent(ILogger logger)
    {
        lock (_lock)
        {
            if (_time.GetElapsedTime(_checked) < CheckInterval)
                return _current;
            _checked = _time.GetTimestamp();
            try
            {
                if (Read() is var found && found != _loaded)
                {
                    var next = Parse(found);
                    if (CheckValidity(next.TargetCertificate) is { } why)
                        throw new CryptographicException($"the certificate {why}");
                    (_current, _loaded) = (next, found);
                    var end = _current.TargetCertificate.NotAfter.ToUniversalTime();
                    Reloaded(logger, _certificatePath, end);
                }

                _problem = null;
            }
            catch (Exception exception) when (IsOfFiles(exception))
            {
                if (_problem != exception.Message)
                    NotReloaded(logger, _certificatePath, exception.Message);
                _problem = exception.Message;
            }

            TellWrongDates(logger);
            return _current;
        }
    }

    private void TellWrongDates(ILogger logger)
    {
        var why = CheckValidity(_current.TargetCertificate);
        if (why is not null && why != _toldDates)
            OutOfDate(logger, _certificatePath, why);
        _toldDates = why;

        // Only a warning: a chain can have an expired cross-certificate that clients skip.
        var issuer = _current
            .IntermediateCertificates.Select(each =>
                CheckValidity(each) is { } reason ? $"{each.Subject} {reason}" : null
            )
            .FirstOrDefault(reason => reason is not null);
        if (issuer is not null && issuer != _toldIssuer)
            IssuerOutOfDate(logger, _certificatePath, issuer);
        _toldIssuer = issuer;
    }

    private string? CheckValidity(X509Certificate2 certificate)
    {
        var now = _time.GetUtcNow().UtcDateTime;
        var (start, end) = (certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());
        return now < start ? $"is not valid before {start:u}"
            : now > end ? $"expired on {end:u}"
            : null;
    }

    private (string Certificate, string Key) Read() => (File.ReadAllText(_certificatePath), File.ReadAllText(_keyPath));

    private static SslStreamCertificateContext Parse((string Certificate, string Key) pem) =>
        NodeCertificate.ToContext(pem.Certificate, pem.Key);

    private static bool IsOfFiles(Exception exception) =>
        exception
            is IOException
                or UnauthorizedAccessException
                or CryptographicException
                or ArgumentException
                or NotSupportedException;

    [LoggerMessage(
        2152,
        LogLevel.Information,
        "HTTPS uses the new certificate in {Path}, which is valid until {End:u}"
    )]
    private static partial void Reloaded(ILogger logger, string path, DateTime end);

    [LoggerMessage(
        2153,
        LogLevel.Error,
        "HTTPS keeps its old certificate, because {Path} or its key cannot be used: {Reason} (replace the files, "
            + "or set the clock right)"
    )]
    private static partial void NotReloaded(ILogger logger, string path, string reason);

    [LoggerMessage(2154, LogLevel.Error, "clients refuse HTTPS, because its certificate {Reason}; replace {Path}")]
    private static partial void OutOfDate(ILogger logger, string path, string reason);

    [LoggerMessage(2155, LogLevel.Warning, "clients may refuse HTTPS, because the issuer {Reason}; look at {Path}")]
    private static partial void IssuerOutOfDate(ILogger logger, string path, string reason);
}
